#pragma once

#include <memory>
#include <string>

#include "config/metadata/database_files.h"
#include "server/ha/backup/snapshot_disk.h"

namespace leveret::backup {

// Announces SQLite's changes to a SnapshotDisk. SQLite still makes them with its own file system,
// and so keeps the locks that protect the definitions of a running broker from other programs.
class WatchedDatabase final : public config::DatabaseFiles {
 public:
  // `disk` is the directory that contains all database paths. It must outlive this object.
  explicit WatchedDatabase(SnapshotDisk& disk);
  // REQUIRES: its databases are closed.
  ~WatchedDatabase() override;
  WatchedDatabase(const WatchedDatabase&) = delete;
  WatchedDatabase& operator=(const WatchedDatabase&) = delete;

  const char* vfs() const override { return name_.c_str(); }
  void create(const std::string& path) override;
  void remove(const std::string& path) override;
  void rename(const std::string& from, const std::string& to) override;

 private:
  struct Vfs;

  SnapshotDisk& disk_;
  const std::string name_;
  const std::unique_ptr<Vfs> vfs_;
};

}  // namespace leveret::backup
