#include "server/tools/store_check/definitions_check.h"

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <stdexcept>
#include <system_error>

#include "config/metadata/metadata_encode.h"
#include "config/metadata/metadata_recovery.h"
#include "config/metadata/metadata_schema.h"

namespace leveret::server {
namespace {

namespace fs = std::filesystem;

// A copy's write-ahead log.
constexpr const char* kLogSuffix = "-wal";

class TemporaryDirectory {
 public:
  TemporaryDirectory() {
    std::string name = (fs::temp_directory_path() / "leveret-check-XXXXXX").string();
    if (::mkdtemp(name.data()) == nullptr) {
      throw std::system_error(errno, std::generic_category(), "cannot create " + name);
    }
    path_ = name;
  }
  TemporaryDirectory(const TemporaryDirectory&) = delete;
  TemporaryDirectory& operator=(const TemporaryDirectory&) = delete;
  ~TemporaryDirectory() {
    std::error_code ignored;
    fs::remove_all(path_, ignored);
  }
  const fs::path& path() const { return path_; }

 private:
  fs::path path_;
};

// Copies file and log, as far as they are there and can be read.
void copy_with_log(const fs::path& from, const fs::path& to, const std::string& name,
                   DefinitionsCheck* result) {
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

void replace_all(std::string* text, const std::string& from, const std::string& to) {
  for (std::size_t at = 0; (at = text->find(from, at)) != std::string::npos; at += to.size()) {
    text->replace(at, from.size(), to);
  }
}

}  // namespace

DefinitionsCheck check_definitions(const std::string& directory) {
  DefinitionsCheck result;
  const TemporaryDirectory temporary;
  for (const char* name : {config::kPrimaryFile, config::kMirrorFile, config::kSalvagedFile}) {
    copy_with_log(directory, temporary.path(), name, &result);
  }
  config::CopiesCheck found;
  try {
    found = config::check_copies(temporary.path().string(), config::known_migrations());
  } catch (const std::exception& error) {
    result.refusal = error.what();
    replace_all(&result.refusal, temporary.path().string(), directory);
    return result;
  }
  for (const auto& problem : found.problems) {
    const bool known = std::any_of(result.damages.begin(), result.damages.end(),
                                   [&](const auto& damage) { return damage.file == problem.name; });
    if (!known) result.damages.push_back({problem.name, 0, 0, problem.what});
  }
  std::vector<std::string> ignored;  // about objects that refer to others that are lost
  for (const config::StoredQueue& queue : config::decode(found.contents, &ignored).queues) {
    result.queues[queue.store_id] = {queue.definition.vhost, queue.definition.name};
  }
  return result;
}

}  // namespace leveret::server
