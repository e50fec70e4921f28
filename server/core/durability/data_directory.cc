#include "server/core/durability/data_directory.h"

#include <array>
#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <fcntl.h>
#include <filesystem>
#include <pwd.h>
#include <spdlog/fmt/fmt.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "queue/store/disk/format_file.h"
#include "queue/store/disk/posix_disk.h"
#include "server/runtime/process/log_area.h"

namespace leveret::server {
namespace {

namespace fs = std::filesystem;

constexpr const char* kSystemDirectory = "/var/lib/leveret";
constexpr const char* kLockName = "leveret.lock";

std::string user_name(uid_t user) {
  const passwd* entry = ::getpwuid(user);
  return entry == nullptr ? fmt::format("user {}", user)
                          : fmt::format("{} (user {})", entry->pw_name, user);
}

// A name that a power cut does not take away again.
void sync_directory(const fs::path& directory) {
  const int fd = ::open(directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (fd < 0) return;
  static_cast<void>(::fsync(fd));
  ::close(fd);
}

// "" or what went wrong.
std::string create_with_parents(const fs::path& directory) {
  std::error_code ignored;
  if (fs::is_directory(directory, ignored)) return "";
  const fs::path parent = directory.parent_path();
  if (parent != directory && !fs::exists(parent, ignored)) {
    if (std::string problem = create_with_parents(parent); !problem.empty()) return problem;
  }
  // Where another process was faster, that is no failure.
  if (::mkdir(directory.c_str(), S_IRWXU) != 0 && !fs::is_directory(directory, ignored)) {
    if (errno == EEXIST) return directory.string() + " is not a directory";
    if (errno == ENOTDIR) return parent.string() + " is not a directory";
    return "cannot create " + directory.string() + ": " + std::strerror(errno);
  }
  sync_directory(parent);
  return "";
}

std::string absolute_without_slash(const std::string& path) {
  fs::path absolute = fs::absolute(path).lexically_normal();
  if (!absolute.has_filename() && absolute != absolute.root_path()) {
    absolute = absolute.parent_path();
  }
  return absolute.string();
}

// The process that holds the lock, as it wrote into the file; empty if it has not yet.
std::string holder(int lock) {
  std::array<char, 32> text{};
  const ssize_t size = ::pread(lock, text.data(), text.size() - 1, 0);
  const int pid = size > 0 ? std::atoi(text.data()) : 0;
  return pid > 0 ? fmt::format(", process {}", pid) : "";
}

// The status of a file that the broker has written, or else `of_directory`. In the container image
// any user may write to the directory, so its owner need not be the broker's user.
struct stat status_of_data(const std::string& directory, const struct stat& of_directory) {
  for (const char* name : {"definitions.db", queue::store::kFormatFileName}) {
    struct stat status {};
    if (::lstat((directory + "/" + name).c_str(), &status) == 0) return status;
  }
  return of_directory;
}

}  // namespace

DataDirectory::DataDirectory(std::string path, Purpose purpose, bool in_container)
    : path_(absolute_without_slash(path)) {
  const bool serve = purpose == Purpose::kServe;
  const std::string problem = serve ? create_with_parents(path_) : "";
  if (!problem.empty()) fail(problem);
  struct stat now {};
  if (::stat(path_.c_str(), &now) != 0) fail(std::strerror(errno));
  if (!S_ISDIR(now.st_mode)) fail("is not a directory");
  const int needed = purpose == Purpose::kInspect ? R_OK | X_OK : R_OK | W_OK | X_OK;
  if (::faccessat(AT_FDCWD, path_.c_str(), needed, AT_EACCESS) != 0) {
    if (purpose == Purpose::kInspect) fail(fmt::format("cannot be read: {}", std::strerror(errno)));
    if (errno != EACCES) fail(fmt::format("is not writable: {}", std::strerror(errno)));
    fail(fmt::format("is not writable for {}: it belongs to {} and has mode {:04o}",
                     user_name(::geteuid()), user_name(now.st_uid), now.st_mode & 07777));
  }
  const bool has_image_mode = in_container && (now.st_mode & S_ISVTX) != 0;
  if (serve && !has_image_mode && (now.st_mode & (S_IWGRP | S_IWOTH)) != 0) {
    log_of(LogArea::kStore)
        .warn("data directory {}: others may write to it, its mode is {:04o}", path_,
              now.st_mode & 07777);
  }
  const struct stat data = status_of_data(path_, now);
  if (purpose == Purpose::kRepair && now.st_uid != ::geteuid() && data.st_uid != ::geteuid()) {
    fail(
        fmt::format("belongs to {}: only that user can repair it, since its broker must be able to "
                    "use the new files",
                    user_name(data.st_uid)));
  }
  lock(purpose);
  // A broker of another user must be able to use a lock that root has created.
  if (purpose == Purpose::kInspect && lock_ >= 0 && ::geteuid() == 0) {
    // Files that root has copied into place are usually given to the directory's owner next.
    const struct stat& owner = data.st_uid == 0 ? now : data;
    static_cast<void>(::fchown(lock_, owner.st_uid, owner.st_gid));
  }
  if (!serve) return;
  try {
    check_format();
  } catch (...) {
    ::close(lock_);
    throw;
  }
  log_of(LogArea::kStore).info("data directory {}", path_);
}

DataDirectory::~DataDirectory() {
  if (lock_ >= 0) ::close(lock_);
}

void DataDirectory::lock(Purpose purpose) {
  const std::string name = path_ + "/" + kLockName;
  int fd = ::open(name.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, S_IRUSR | S_IWUSR);
  const bool writable = fd >= 0;
  if (!writable && purpose == Purpose::kInspect && (errno == EROFS || errno == EACCES)) {
    // Where there is no such file, no broker is either.
    fd = ::open(name.c_str(), O_RDONLY | O_CLOEXEC);
    if (fd < 0 && errno == ENOENT) return;
  }
  if (fd < 0) fail(fmt::format("cannot open {}: {}", kLockName, std::strerror(errno)));
  // NFS takes no exclusive lock on a file that is only read. A shared one keeps a broker away, too.
  if (::flock(fd, (writable ? LOCK_EX : LOCK_SH) | LOCK_NB) != 0) {
    const int error = errno;
    const std::string who = holder(fd);
    ::close(fd);
    if (error == EWOULDBLOCK) fail("is used by another Leveret" + who);
    fail(fmt::format("cannot lock {}: {}", kLockName, std::strerror(error)));
  }
  lock_ = fd;
  if (!writable) return;
  // For people; the lock holds without it, on a full disk for one.
  const std::string pid = std::to_string(::getpid()) + "\n";
  if (::ftruncate(fd, 0) != 0 || ::pwrite(fd, pid.data(), pid.size(), 0) < 0) {
    log_of(LogArea::kStore)
        .warn("data directory {}: cannot write {}: {}", path_, kLockName, std::strerror(errno));
  }
}

void DataDirectory::check_format() {
  const auto disk = queue::store::open_posix_disk(path_);
  if (!disk) fail(disk.error().what);
  const queue::store::FormatCheck check = queue::store::check_format_file(**disk);
  if (!check.notice.empty())
    log_of(LogArea::kStore).warn("data directory {}: {}", path_, check.notice);
  if (!check.refusal.empty()) fail(check.refusal);
}

void DataDirectory::fail(const std::string& reason) const {
  throw DataDirectoryError("data directory " + path_ + ": " + reason +
                           " (choose another with data_dir or --data-dir)");
}

std::string default_data_directory() {
  if (::geteuid() == 0 ||
      ::faccessat(AT_FDCWD, kSystemDirectory, R_OK | W_OK | X_OK, AT_EACCESS) == 0) {
    return kSystemDirectory;
  }
  const char* data = std::getenv("XDG_DATA_HOME");
  if (data != nullptr && *data == '/') return std::string(data) + "/leveret";
  const char* home = std::getenv("HOME");
  if (home == nullptr || *home != '/') {
    const passwd* entry = ::getpwuid(::geteuid());
    home = entry == nullptr ? nullptr : entry->pw_dir;
  }
  if (home == nullptr || *home != '/') {
    throw DataDirectoryError("no data directory: this user has no home (data_dir or --data-dir)");
  }
  return std::string(home) + "/.local/share/leveret";
}

}  // namespace leveret::server
