#include "server/tools/store_check/database_copy.h"

#include <cstdlib>
#include <stdexcept>
#include <system_error>

namespace leveret::server {

CheckDirectory::CheckDirectory() {
  std::error_code unusable;
  const std::filesystem::path usual = std::filesystem::temp_directory_path(unusable);
  // A container with a read-only root file system can still write to /dev/shm.
  for (const char* parent : {unusable ? "/tmp" : usual.c_str(), "/tmp", "/var/tmp", "/dev/shm"}) {
    std::string name = std::filesystem::path(parent) / "leveret-check-XXXXXX";
    if (::mkdtemp(name.data()) == nullptr) continue;
    path_ = name;
    return;
  }
  throw std::runtime_error(
      "cannot create a temporary directory in $TMPDIR, /tmp, /var/tmp or /dev/shm; set TMPDIR to a "
      "writable directory");
}

CheckDirectory::~CheckDirectory() {
  std::error_code ignored;
  std::filesystem::remove_all(path_, ignored);
}

void copy_with_log(const std::filesystem::path& from, const std::filesystem::path& to,
                   const std::string& name, DatabaseCheck* result) {
  namespace fs = std::filesystem;
  for (const std::string& file : {name, name + kLogSuffix}) {
    if (!fs::exists(from / file)) continue;
    ++result->files;
    result->bytes += fs::file_size(from / file);
    std::error_code error;
    fs::copy_file(from / file, to / file, error);
    if (error == std::errc::io_error) {
      result->damages.push_back({file, 0, 0, "read " + file + ": " + error.message()});
      fs::remove(to / file, error);
    } else if (error == std::errc::no_space_on_device) {
      throw std::runtime_error(to.parent_path().string() + " has no space for a copy of " + file +
                               "; set TMPDIR to a writable directory with more space");
    } else if (error) {
      throw fs::filesystem_error("cannot copy", from / file, to, error);
    } else {
      // The original may be for reading only; SQLite wants more.
      fs::permissions(to / file, fs::perms::owner_read | fs::perms::owner_write);
    }
  }
}

}  // namespace leveret::server
