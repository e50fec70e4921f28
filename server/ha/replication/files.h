#pragma once

#include <cstdint>
#include <memory>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "queue/store/disk.h"

// Which files of a data directory are replicated, and the Disk with failures thrown: a replica does
// not go on after any of them.

namespace leveret::replication {

using queue::store::Disk, queue::store::DiskError, queue::store::DiskFailure,
    queue::store::DiskResult, queue::store::File;

// The names of a replica's own files begin with it.
inline constexpr std::string_view kOwnPrefix = "replica.";

// Files of the store, of streams and of the definitions. Whatever else lies in the directory is
// never sent, changed or removed.
bool is_replicated(std::string_view name);
// The name has a salt in it, so that no other file ever gets it.
bool is_unique(std::string_view name);
// Segments of queues and streams, which are only appended to.
inline bool only_grows(std::string_view name) {
  return name.starts_with("segment-") || name.starts_with("stream-");
}
// Those that an image holds: all but what was set aside.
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

// Null: it is not there.
std::unique_ptr<File> open_if_exists(Disk& disk, const std::string& name,
                                     Disk::OpenMode mode = Disk::OpenMode::kReadWrite);
std::unique_ptr<File> open_or_create(Disk& disk, const std::string& name);
// Empty, whatever was there.
std::unique_ptr<File> recreate_file(Disk& disk, const std::string& name);
void remove_if_exists(Disk& disk, const std::string& name);
void sync_if_exists(Disk& disk, const std::string& name);
DiskFailure write_bytes(File& file, std::uint64_t offset, std::string_view bytes);
// Fewer at the end of the file.
DiskResult<std::string> read_bytes(File& file, std::uint64_t offset, std::uint64_t most);
DiskResult<std::string> read_entire_file(Disk& disk, const std::string& name);

}  // namespace leveret::replication
