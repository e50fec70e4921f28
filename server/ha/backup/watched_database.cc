#include "server/ha/backup/watched_database.h"

#include <cstdint>
#include <sqlite3.h>

namespace leveret::backup {
namespace {

std::string base_name(const std::string& path) {
  return path.substr(path.rfind('/') + 1);
}

// Takes the place of an open file's methods, and lives until the file is closed.
struct WatchedMethods : sqlite3_io_methods {
  const sqlite3_io_methods* plain;
  SnapshotDisk* disk;
  std::string name;
};

const WatchedMethods& methods_of(const sqlite3_file* file) {
  return *static_cast<const WatchedMethods*>(file->pMethods);
}

int write_watched(sqlite3_file* file, const void* bytes, int size, sqlite3_int64 offset) {
  const WatchedMethods& methods = methods_of(file);
  const SnapshotDisk::Changing changing(
      *methods.disk, FileChange::write(methods.name, static_cast<std::uint64_t>(offset),
                                       static_cast<std::uint64_t>(size)));
  return methods.plain->xWrite(file, bytes, size, offset);
}

int truncate_watched(sqlite3_file* file, sqlite3_int64 size) {
  const WatchedMethods& methods = methods_of(file);
  const SnapshotDisk::Changing changing(
      *methods.disk, FileChange::truncation(methods.name, static_cast<std::uint64_t>(size)));
  return methods.plain->xTruncate(file, size);
}

int close_watched(sqlite3_file* file) {
  const std::unique_ptr<const WatchedMethods> methods(&methods_of(file));
  file->pMethods = methods->plain;
  return methods->plain->xClose(file);
}

}  // namespace

struct WatchedDatabase::Vfs : sqlite3_vfs {
  static int open(sqlite3_vfs* vfs, const char* path, sqlite3_file* file, int flags,
                  int* flags_out) {
    const Vfs& self = *static_cast<Vfs*>(vfs);
    // Temporary files have no name, and are not in the data directory.
    if (path == nullptr) return self.plain->xOpen(self.plain, path, file, flags, flags_out);
    const std::string name = base_name(path);
    const SnapshotDisk::Changing changing(*self.disk, FileChange::growth(name));
    const int result = self.plain->xOpen(self.plain, path, file, flags, flags_out);
    if (result != SQLITE_OK) return result;
    auto* methods = new WatchedMethods{*file->pMethods, file->pMethods, self.disk, name};
    methods->xWrite = write_watched;
    methods->xTruncate = truncate_watched;
    methods->xClose = close_watched;
    file->pMethods = methods;
    return result;
  }

  static int remove(sqlite3_vfs* vfs, const char* path, int syncs) {
    const Vfs& self = *static_cast<Vfs*>(vfs);
    const std::string name = base_name(path);
    const SnapshotDisk::Changing changing(*self.disk, FileChange::removal(name));
    return self.plain->xDelete(self.plain, path, syncs);
  }

  sqlite3_vfs* plain;
  SnapshotDisk* disk;
};

WatchedDatabase::WatchedDatabase(SnapshotDisk& disk)
    : disk_(disk),
      name_("leveret-watched-" + std::to_string(reinterpret_cast<std::uintptr_t>(this))),
      vfs_(new Vfs{*sqlite3_vfs_find(nullptr), sqlite3_vfs_find(nullptr), &disk}) {
  vfs_->zName = name_.c_str();
  vfs_->xOpen = Vfs::open;
  vfs_->xDelete = Vfs::remove;
  sqlite3_vfs_register(vfs_.get(), /*makeDflt=*/0);
}

WatchedDatabase::~WatchedDatabase() {
  sqlite3_vfs_unregister(vfs_.get());
}

void WatchedDatabase::create(const std::string& path) {
  const std::string name = base_name(path);
  const SnapshotDisk::Changing changing(disk_, FileChange::growth(name));
  DatabaseFiles::create(path);
}

void WatchedDatabase::remove(const std::string& path) {
  const std::string name = base_name(path);
  const SnapshotDisk::Changing changing(disk_, FileChange::removal(name));
  DatabaseFiles::remove(path);
}

void WatchedDatabase::rename(const std::string& from, const std::string& to) {
  const std::string old_name = base_name(from);
  const std::string new_name = base_name(to);
  const SnapshotDisk::Changing changing(disk_, FileChange::rename(old_name, new_name));
  DatabaseFiles::rename(from, to);
}

}  // namespace leveret::backup
