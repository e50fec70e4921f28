#include "server/tools/ctl/archive_file.h"

#include <atomic>
#include <cerrno>
#include <csignal>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <sys/stat.h>
#include <unistd.h>
#include <utility>

#include "queue/store/disk/posix_disk.h"
#include "server/ha/backup/snapshot.h"
#include "server/tools/ctl/invocation.h"

namespace leveret::ctl {
namespace {

std::atomic<const char*> unfinished_archive{nullptr};

void remove_unfinished_archive(int signal) {
  if (const char* path = unfinished_archive) ::unlink(path);
  std::signal(signal, SIG_DFL);
  std::raise(signal);
}

}  // namespace

ArchiveFile::ArchiveFile(std::string path) : path_(std::move(path)) {
  // These become errors of write(), so that the broker is told to end the backup.
  std::signal(SIGPIPE, SIG_IGN);
  std::signal(SIGXFSZ, SIG_IGN);
  if (is_standard_output()) {
    if (::isatty(STDOUT_FILENO) != 0)
      throw Failure(EX_USAGE, "an archive is binary; redirect the output, or name a file");
    descriptor_ = STDOUT_FILENO;
    return;
  }
  // The rename would replace a device or a link instead of writing to it.
  struct stat status {};
  if (path_.empty() || (::lstat(path_.c_str(), &status) == 0 && !S_ISREG(status.st_mode)))
    throw Failure(EX_USAGE, "'" + path_ + "' is not a regular file; name one, or - for a pipe");
  const std::filesystem::path target = std::filesystem::absolute(path_);
  const std::string name = target.filename();
  std::error_code unreadable;
  if (std::filesystem::exists(target.parent_path() / "leveret.lock", unreadable) &&
      (backup::is_data_file(name) || name.starts_with("replica.") || name.starts_with("leveret.") ||
       name == "FORMAT") &&
      !name.ends_with(".lvb"))
    throw Failure(EX_USAGE, "'" + path_ + "' belongs to a broker's data; choose another name");
  temporary_ = path_ + ".partial-XXXXXX";
  descriptor_ = ::mkstemp(temporary_.data());
  if (descriptor_ < 0) fail();
  unfinished_archive = temporary_.c_str();
  for (const int signal : {SIGINT, SIGTERM, SIGHUP}) {
    // nohup has asked to ignore SIGHUP.
    if (std::signal(signal, remove_unfinished_archive) == SIG_IGN) std::signal(signal, SIG_IGN);
  }
}

ArchiveFile::~ArchiveFile() {
  if (is_standard_output()) return;
  if (!temporary_.empty()) ::unlink(temporary_.c_str());
  unfinished_archive = nullptr;
  ::close(descriptor_);
}

void ArchiveFile::append(std::string_view bytes) {
  // One large sync at the end could stall the syncs of a broker on the same disk.
  constexpr std::uint64_t kSyncEveryBytes = 32U << 20;
  unsynced_bytes_ += bytes.size();
  while (!bytes.empty()) {
    const ssize_t written = ::write(descriptor_, bytes.data(), bytes.size());
    if (written < 0 && errno != EINTR) fail();
    if (written > 0) bytes.remove_prefix(static_cast<std::size_t>(written));
  }
  if (is_standard_output() || unsynced_bytes_ < kSyncEveryBytes) return;
  if (::fdatasync(descriptor_) != 0) fail();
  unsynced_bytes_ = 0;
}

void ArchiveFile::commit() {
  if (is_standard_output()) return;
  if (::fsync(descriptor_) != 0 || std::rename(temporary_.c_str(), path_.c_str()) != 0) fail();
  unfinished_archive = nullptr;
  temporary_.clear();
  const auto directory =
      queue::store::open_posix_disk(std::filesystem::absolute(path_).parent_path());
  if (const auto error = directory ? (*directory)->sync_directory() : directory.error())
    throw Failure(EX_IOERR, path_ + " is written, but may not be durable: " + error->what);
}

void ArchiveFile::fail() const {
  const std::string reason = std::strerror(errno);
  throw Failure(EX_IOERR, "cannot write " + path_ + ": " + reason);
}

}  // namespace leveret::ctl
