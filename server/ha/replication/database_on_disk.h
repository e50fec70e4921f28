#pragma once

#include <memory>
#include <string>

#include "config/metadata/database_files.h"
#include "server/ha/replication/files.h"

struct sqlite3_vfs;

namespace leveret::replication {

// An SQLite VFS that writes the definitions through a Disk. They are then replicated like all other
// files, and in order with them. It takes no file locks, because the data directory is locked.
class DatabaseOnDisk final : public config::DatabaseFiles {
 public:
  // `disk` is the directory that contains all database paths.
  explicit DatabaseOnDisk(Disk& disk);
  // REQUIRES: its databases are closed.
  ~DatabaseOnDisk() override;
  DatabaseOnDisk(const DatabaseOnDisk&) = delete;
  DatabaseOnDisk& operator=(const DatabaseOnDisk&) = delete;

  const char* vfs() const override { return name_.c_str(); }
  void create(const std::string& path) override;
  void remove(const std::string& path) override;
  void rename(const std::string& from, const std::string& to) override;
  void sync(const std::string& path) override;

 private:
  Disk& disk_;
  const std::string name_;
  const std::unique_ptr<sqlite3_vfs> vfs_;
};

}  // namespace leveret::replication
