#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "protocol/base/mutex.h"
#include "queue/store/disk/disk.h"

namespace leveret::backup {

// The text is a sentence for the operator.
class BackupError : public std::runtime_error {
  using std::runtime_error::runtime_error;
};

// Whether a snapshot has a file of this name: the store, the streams and the definitions, except
// for files that were set aside. Such a name has no slash, and does not begin with a dot.
bool is_data_file(std::string_view name);

// A change that is about to be made to a file. The names must outlive the object.
struct FileChange {
  enum class Type : std::uint8_t { kWrite, kRemove, kRename };

  // Creates the file or makes it longer, and overwrites nothing.
  static FileChange growth(const std::string& name) { return {Type::kWrite, name}; }
  static FileChange write(const std::string& name, std::uint64_t offset, std::uint64_t bytes) {
    return {Type::kWrite, name, offset, offset + bytes};
  }
  static FileChange truncation(const std::string& name, std::uint64_t size) {
    return {Type::kWrite, name, size, UINT64_MAX};
  }
  static FileChange removal(const std::string& name) { return {Type::kRemove, name}; }
  static FileChange rename(const std::string& from, const std::string& to) {
    return {Type::kRename, from, 0, 0, &to};
  }

  Type type;
  const std::string& name;
  std::uint64_t begin = 0, end = 0;  // the bytes that it overwrites or cuts off
  const std::string* new_name = nullptr;
};

// The data files as they were at one moment, which is what a broker killed at that moment would
// have left. The broker keeps running, and the snapshot copies on write: it saves the bytes that a
// change overwrites, and holds a removed file open. Nearly all writes append, and need no copy.
//
// One thread at a time reads the snapshot, once, from the first file to the last.
class Snapshot {
 public:
  // The live directory. Any thread may call these.
  struct Source {
    std::function<queue::store::DiskResult<std::vector<std::string>>()> list;
    std::function<queue::store::DiskResult<std::shared_ptr<queue::store::File>>(const std::string&)>
        open;
  };
  // A snapshot that needs more fails. The broker is not affected.
  struct Limits {
    std::uint64_t saved_bytes = 0;
    std::uint64_t open_files = 0;
  };
  struct FileInfo {
    std::string name;
    std::uint64_t size = 0;
  };

  // The unit of copying. read() returns whole blocks, except at the end of a file.
  static constexpr std::uint64_t kBlockBytes = 16U << 10;

  Snapshot(Source source, Limits limits) : source_(std::move(source)), limits_(limits) {}

  // Must be called before every change, on any thread. It may read the bytes that are overwritten.
  void before(const FileChange& change);

  // Releases the previous file, and moves on to the next in the order of names. Returns nothing
  // after the last one. Blocks, and throws BackupError.
  std::optional<FileInfo> next_file();
  // The next bytes of that file; empty at its end. Blocks, and throws BackupError.
  std::string read(std::uint64_t blocks_max);

 private:
  struct Original {
    bool is_known = false;  // `exists` and `size` are set
    bool exists = false;
    std::uint64_t size = 0;
    std::uint64_t read_up_to = 0;
    // Set once its name may lead to another file, and while it is being read.
    std::shared_ptr<queue::store::File> file;
    // By offset, without their trailing zeros.
    std::map<std::uint64_t, std::string> saved_blocks;
  };

  void list_files();
  // Null: the file is not in the snapshot, or has been read. The next four throw BackupError.
  Original* find(const std::string& name) LV_REQUIRES(mutex_);
  void hold(const std::string& name) LV_REQUIRES(mutex_);
  void save(const std::string& name, std::uint64_t begin, std::uint64_t end) LV_REQUIRES(mutex_);
  void note(const FileChange& change) LV_REQUIRES(mutex_);

  const Source source_;
  const Limits limits_;
  // Only the reading thread uses these two.
  bool has_begun_ = false;
  std::string current_;

  Mutex mutex_;
  std::map<std::string, Original> files_ LV_GUARDED_BY(mutex_);
  // The names in `files_` of renamed files, by their new name.
  std::map<std::string, std::set<std::string>> former_names_ LV_GUARDED_BY(mutex_);
  bool is_listed_ LV_GUARDED_BY(mutex_) = false;  // `files_` has every name
  Limits used_ LV_GUARDED_BY(mutex_);
  std::string failure_ LV_GUARDED_BY(mutex_);
};

}  // namespace leveret::backup
