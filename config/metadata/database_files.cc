#include "config/metadata/database_files.h"

#include <cerrno>
#include <cstdio>
#include <fcntl.h>
#include <system_error>
#include <unistd.h>

#include "config/metadata/metadata_file.h"

namespace leveret::config {
namespace {

[[noreturn]] void fail_on_file(const std::string& path, const std::string& what, int error) {
  throw DatabaseError(path + ": " + what + ": " + std::generic_category().message(error));
}

}  // namespace

DatabaseFiles& DatabaseFiles::direct() {
  static DatabaseFiles files;
  return files;
}

// SQLite gives its write-ahead log the same file mode as the database.
void DatabaseFiles::create(const std::string& path) {
  const int file = ::open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
  if (file < 0) fail_on_file(path, "cannot be created", errno);
  ::close(file);
}

void DatabaseFiles::remove(const std::string& path) {
  if (::unlink(path.c_str()) != 0 && errno != ENOENT)
    fail_on_file(path, "cannot be removed", errno);
}

void DatabaseFiles::rename(const std::string& from, const std::string& to) {
  if (std::rename(from.c_str(), to.c_str()) == 0 || errno == ENOENT) return;
  const int error = errno;
  fail_on_file(from, "cannot be renamed to " + to, error);
}

void DatabaseFiles::sync(const std::string& path) {
  const int file = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (file < 0) fail_on_file(path, "cannot be opened", errno);
  const int error = ::fsync(file) == 0 ? 0 : errno;
  ::close(file);
  if (error != 0) fail_on_file(path, "cannot be synced", error);
}

}  // namespace leveret::config
