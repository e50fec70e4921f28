#pragma once

#include <cstdint>
#include <filesystem>
#include <string>
#include <vector>

#include "queue/store/records/record_reader.h"

// SQLite changes a database when it opens it, so a check works on a copy.
namespace leveret::server {

// The suffix of a database's write-ahead log.
inline constexpr const char* kLogSuffix = "-wal";

struct DatabaseCheck {
  std::uint64_t files = 0;
  std::uint64_t bytes = 0;
  std::vector<queue::store::Damage> damages;
  std::string refusal;  // why it cannot be read, which is no damage; "": it can
};

// A new directory in the first writable directory for temporary files. The destructor removes it.
class CheckDirectory {
 public:
  CheckDirectory();
  CheckDirectory(const CheckDirectory&) = delete;
  CheckDirectory& operator=(const CheckDirectory&) = delete;
  ~CheckDirectory();
  const std::filesystem::path& path() const { return path_; }

 private:
  std::filesystem::path path_;
};

// Copies the database `name` and its log, as far as they exist and can be read.
void copy_with_log(const std::filesystem::path& from, const std::filesystem::path& to,
                   const std::string& name, DatabaseCheck* result);

}  // namespace leveret::server
