#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>

#include "queue/store/disk/disk.h"
#include "queue/store/disk/file_name.h"

// Short words for tests of disks. All of them fail the test, or throw, where the disk fails.
namespace leveret::queue::store {

// A directory that goes away with the object.
class TemporaryDirectory {
 public:
  TemporaryDirectory();
  TemporaryDirectory(const TemporaryDirectory&) = delete;
  TemporaryDirectory& operator=(const TemporaryDirectory&) = delete;
  ~TemporaryDirectory();
  const std::string& path() const { return path_; }

 private:
  std::string path_;
};

std::unique_ptr<File> create(Disk& disk, const std::string& name);
std::unique_ptr<File> open(Disk& disk, const std::string& name);
std::string read_all(File& file);
std::string content(Disk& disk, const std::string& name);
std::size_t count_files(Disk& disk, FileKind kind);
// Empty: it worked.
DiskFailure write(File& file, std::uint64_t offset, std::string_view data);
// "" or the sentence.
std::string sentence(const DiskFailure& failure);
// errno, 0 if it worked.
int code(const DiskFailure& failure);
template <typename T>
int code(const DiskResult<T>& result) {
  return result ? 0 : result.error().code;
}

}  // namespace leveret::queue::store
