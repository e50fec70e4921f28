#pragma once

#include <string>

namespace leveret::config {

// How the files of the database are changed. This class does it directly; a broker that is
// replicated has another, which sends the changes on. Whoever looks at a file uses its path in any
// case, so a change must show there once the call has returned, or SQLite has closed the file.
// All but vfs() throw DatabaseError.
class DatabaseFiles {
 public:
  static DatabaseFiles& direct();
  virtual ~DatabaseFiles() = default;

  // The name of SQLite's file system; null: its own.
  virtual const char* vfs() const { return nullptr; }
  // Empty, and for this user alone: it will hold hashes of passwords.
  virtual void create(const std::string& path);
  // A file that is missing counts as removed, or as renamed.
  virtual void remove(const std::string& path);
  virtual void rename(const std::string& from, const std::string& to);
  // Makes a file's bytes or a directory's entries durable.
  virtual void sync(const std::string& path);
};

}  // namespace leveret::config
