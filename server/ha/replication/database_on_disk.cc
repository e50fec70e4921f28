#include "server/ha/replication/database_on_disk.h"

#include <algorithm>
#include <cerrno>
#include <cstdint>
#include <sqlite3.h>

#include "config/metadata/metadata_file.h"

namespace leveret::replication {
namespace {

std::string name_in(const std::string& path) {
  return path.substr(path.rfind('/') + 1);
}

// A ClusterDisk applies changes later, and open() waits for them. This is needed before the caller
// accesses the file by its path. Returns whether the file exists.
bool await_changes(Disk& disk, const std::string& name) {
  return disk.open(name, Disk::OpenMode::kRead).has_value();
}

void throw_unless_missing(const DiskFailure& error) {
  if (error && error->code != ENOENT) throw config::DatabaseError(error->what);
}

int code_of(const DiskFailure& error, int otherwise) {
  if (!error) return SQLITE_OK;
  return error->disk_full() ? SQLITE_FULL : otherwise;
}

// SQLite allocates the memory for this struct.
struct SqliteFile : sqlite3_file {
  Disk* disk;
  File* file;        // owned
  const char* path;  // lives until the file is closed
};

File& file_of(sqlite3_file* opened) {
  return *static_cast<SqliteFile*>(opened)->file;
}

int close_file(sqlite3_file* opened) {
  const auto* own = static_cast<SqliteFile*>(opened);
  delete own->file;
  await_changes(*own->disk, name_in(own->path));
  return SQLITE_OK;
}

int read_file(sqlite3_file* opened, void* into, int size, sqlite3_int64 offset) {
  const std::span bytes(static_cast<char*>(into), static_cast<std::size_t>(size));
  const auto got = file_of(opened).read_at(static_cast<std::uint64_t>(offset), bytes);
  if (!got) return SQLITE_IOERR_READ;
  std::ranges::fill(bytes.subspan(*got), '\0');
  return *got == bytes.size() ? SQLITE_OK : SQLITE_IOERR_SHORT_READ;
}

int write_file(sqlite3_file* opened, const void* from, int size, sqlite3_int64 offset) {
  const std::string_view bytes(static_cast<const char*>(from), static_cast<std::size_t>(size));
  return code_of(write_bytes(file_of(opened), static_cast<std::uint64_t>(offset), bytes),
                 SQLITE_IOERR_WRITE);
}

// Without shared memory, SQLite supports a write-ahead log only with exclusive locking. All of
// Leveret's databases use that mode.
const sqlite3_io_methods* file_methods() {
  static const sqlite3_io_methods kMethods = [] {
    sqlite3_io_methods methods{};
    methods.iVersion = 1;
    methods.xClose = close_file;
    methods.xRead = read_file;
    methods.xWrite = write_file;
    methods.xTruncate = [](sqlite3_file* opened, sqlite3_int64 size) {
      return code_of(file_of(opened).truncate(static_cast<std::uint64_t>(size)),
                     SQLITE_IOERR_TRUNCATE);
    };
    methods.xSync = [](sqlite3_file* opened, int) {
      return code_of(file_of(opened).sync(), SQLITE_IOERR_FSYNC);
    };
    methods.xFileSize = [](sqlite3_file* opened, sqlite3_int64* into) {
      const auto size = file_of(opened).size();
      *into = size ? static_cast<sqlite3_int64>(*size) : 0;
      return size ? SQLITE_OK : SQLITE_IOERR_FSTAT;
    };
    methods.xLock = methods.xUnlock = [](sqlite3_file*, int) { return SQLITE_OK; };
    methods.xCheckReservedLock = [](sqlite3_file*, int* is_held) {
      *is_held = 0;
      return SQLITE_OK;
    };
    methods.xFileControl = [](sqlite3_file*, int, void*) { return SQLITE_NOTFOUND; };
    methods.xSectorSize = [](sqlite3_file*) { return 4096; };
    methods.xDeviceCharacteristics = [](sqlite3_file*) { return SQLITE_IOCAP_POWERSAFE_OVERWRITE; };
    return methods;
  }();
  return &kMethods;
}

Disk& disk_of(sqlite3_vfs* vfs) {
  return *static_cast<Disk*>(vfs->pAppData);
}

int open_file(sqlite3_vfs* vfs, const char* path, sqlite3_file* opened, int flags, int* flags_out) {
  // Temporary files have no name, and are not replicated.
  if (path == nullptr) {
    sqlite3_vfs* plain = sqlite3_vfs_find(nullptr);
    return plain->xOpen(plain, path, opened, flags, flags_out);
  }
  opened->pMethods = nullptr;
  Disk& disk = disk_of(vfs);
  auto file = disk.open(name_in(path), Disk::OpenMode::kReadWrite);
  if (!file && file.error().code == ENOENT && (flags & SQLITE_OPEN_CREATE) != 0) {
    file = disk.open(name_in(path), Disk::OpenMode::kCreate);
    if (file && disk.sync_directory()) return SQLITE_CANTOPEN;
  }
  if (!file) return code_of(file.error(), SQLITE_CANTOPEN);
  *static_cast<SqliteFile*>(opened) = {{file_methods()}, &disk, file->release(), path};
  if (flags_out != nullptr) *flags_out = flags;
  return SQLITE_OK;
}

int delete_file(sqlite3_vfs* vfs, const char* path, int syncs) {
  Disk& disk = disk_of(vfs);
  if (const auto error = disk.remove(name_in(path)))
    return error->code == ENOENT ? SQLITE_IOERR_DELETE_NOENT : SQLITE_IOERR_DELETE;
  await_changes(disk, name_in(path));
  return syncs != 0 ? code_of(disk.sync_directory(), SQLITE_IOERR_DIR_FSYNC) : SQLITE_OK;
}

// As in SQLite's default VFS, an empty file counts as missing.
int test_file(sqlite3_vfs* vfs, const char* path, int, int* result) {
  const auto file = disk_of(vfs).open(name_in(path), Disk::OpenMode::kRead);
  if (!file && file.error().code != ENOENT) return SQLITE_IOERR_ACCESS;
  const auto size = file ? (*file)->size() : 0;
  *result = size && *size > 0 ? 1 : 0;
  return size ? SQLITE_OK : SQLITE_IOERR_ACCESS;
}

}  // namespace

DatabaseOnDisk::DatabaseOnDisk(Disk& disk)
    : disk_(disk),
      name_("leveret-" + std::to_string(reinterpret_cast<std::uintptr_t>(this))),
      // The default VFS still provides paths, time and randomness.
      vfs_(std::make_unique<sqlite3_vfs>(*sqlite3_vfs_find(nullptr))) {
  vfs_->zName = name_.c_str();
  vfs_->szOsFile = std::max<int>(vfs_->szOsFile, sizeof(SqliteFile));
  vfs_->pAppData = &disk;
  vfs_->xOpen = open_file;
  vfs_->xDelete = delete_file;
  vfs_->xAccess = test_file;
  sqlite3_vfs_register(vfs_.get(), /*makeDflt=*/0);
}

DatabaseOnDisk::~DatabaseOnDisk() {
  sqlite3_vfs_unregister(vfs_.get());
}

void DatabaseOnDisk::create(const std::string& path) {
  const auto file = disk_.open(name_in(path), Disk::OpenMode::kCreate);
  if (!file) throw config::DatabaseError(file.error().what);
  await_changes(disk_, name_in(path));
}

void DatabaseOnDisk::remove(const std::string& path) {
  throw_unless_missing(disk_.remove(name_in(path)));
  await_changes(disk_, name_in(path));
}

void DatabaseOnDisk::rename(const std::string& from, const std::string& to) {
  throw_unless_missing(disk_.rename(name_in(from), name_in(to)));
  await_changes(disk_, name_in(to));
}

// If the path is the directory itself, open() finds no such file, and the directory is synced.
void DatabaseOnDisk::sync(const std::string& path) {
  const auto file = disk_.open(name_in(path), Disk::OpenMode::kReadWrite);
  throw_unless_missing(file ? (*file)->sync() : disk_.sync_directory());
}

}  // namespace leveret::replication
