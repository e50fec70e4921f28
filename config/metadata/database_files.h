#pragma once

#include <string>

namespace leveret::config {

// The operations that change the database's files. This class applies them directly. A replicated
// broker uses a subclass that also replicates them. Readers always open the files by path, so a
// change must be visible there once the call has returned or SQLite has closed the file. All
// functions except vfs() throw DatabaseError.
class DatabaseFiles {
 public:
  static DatabaseFiles& direct();
  virtual ~DatabaseFiles() = default;

  // The name of the SQLite VFS to use, or null for the default.
  virtual const char* vfs() const { return nullptr; }
  // Creates an empty file that only this user can read, because it will hold password hashes.
  virtual void create(const std::string& path);
  // A file that is missing counts as removed, or as renamed.
  virtual void remove(const std::string& path);
  virtual void rename(const std::string& from, const std::string& to);
  // Makes a file's bytes or a directory's entries durable.
  virtual void sync(const std::string& path);
};

}  // namespace leveret::config
