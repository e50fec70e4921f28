#include "server/tools/store_check/database_copy.h"

#include <cerrno>
#include <cstdlib>
#include <system_error>

namespace leveret::server {

CheckDirectory::CheckDirectory() {
  std::string name = (std::filesystem::temp_directory_path() / "leveret-check-XXXXXX").string();
  if (::mkdtemp(name.data()) == nullptr) {
    throw std::system_error(errno, std::generic_category(), "cannot create " + name);
  }
  path_ = name;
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
    } else if (error) {
      throw fs::filesystem_error("cannot copy", from / file, to, error);
    } else {
      // The original may be for reading only; SQLite wants more.
      fs::permissions(to / file, fs::perms::owner_read | fs::perms::owner_write);
    }
  }
}

}  // namespace leveret::server
