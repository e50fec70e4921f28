#pragma once

#include <cstdint>
#include <memory>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "queue/store/disk/disk.h"

// Which files of a data directory are replicated, and helpers that turn disk errors into
// exceptions. A replica does not continue after a disk error.

namespace leveret::replication {

using queue::store::Disk, queue::store::DiskError, queue::store::DiskFailure,
    queue::store::DiskResult, queue::store::File;

// The prefix of a replica's own files, which are not replicated.
inline constexpr std::string_view kOwnPrefix = "replica.";

// True for the files of the store, of streams and of the definitions. Other files in the directory
// are never sent, changed or removed.
bool is_replicated(std::string_view name);
// True if the name contains a random salt, so that no other file ever has the same name.
bool is_unique(std::string_view name);
// True for the segments of queues and streams, which are only appended to.
inline bool only_grows(std::string_view name) {
  return name.starts_with("segment-") || name.starts_with("stream-");
}
// True for the files that a snapshot contains: all replicated files that were not set aside.
bool is_listed(std::string_view name);
std::vector<std::string> list_replicated(Disk& disk);

class ReplicaError : public std::runtime_error {
  using std::runtime_error::runtime_error;
};

inline void must(const DiskFailure& failure) {
  if (failure) throw ReplicaError(failure->what);
}
template <typename Value>
Value must(DiskResult<Value> result) {
  if (!result) throw ReplicaError(result.error().what);
  return std::move(*result);
}

// Returns UINT64_MAX if the free space is unknown.
std::uint64_t free_bytes_of(Disk& disk);

// Returns null if the file does not exist.
std::unique_ptr<File> open_if_exists(Disk& disk, const std::string& name,
                                     Disk::OpenMode mode = Disk::OpenMode::kReadWrite);
std::unique_ptr<File> open_or_create(Disk& disk, const std::string& name);
// Creates an empty file, and replaces any file of that name.
std::unique_ptr<File> recreate_file(Disk& disk, const std::string& name);
void remove_if_exists(Disk& disk, const std::string& name);
void sync_if_exists(Disk& disk, const std::string& name);
DiskFailure write_bytes(File& file, std::uint64_t offset, std::string_view bytes);
// Returns fewer than `most` bytes at the end of the file.
DiskResult<std::string> read_bytes(File& file, std::uint64_t offset, std::uint64_t most);
DiskResult<std::string> read_entire_file(Disk& disk, const std::string& name);

}  // namespace leveret::replication
