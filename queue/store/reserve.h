#pragma once

#include <atomic>
#include <cstdint>
#include <memory>

#include "protocol/base/mutex.h"
#include "queue/store/disk.h"

namespace leveret::queue::store {

// A file of nothing but space. On a disk that somebody else has filled the store must still write:
// acknowledgements, and the state without which no file can go. So it gives this back to the disk
// first. Without it consumers could not free a full disk, at the latest after a restart.
//
// Any thread.
class Reserve {
 public:
  // `bytes`: 0 for none.
  Reserve(Disk& disk, std::uint64_t bytes) : disk_(disk), bytes_(bytes), whole_(bytes == 0) {}

  // It is taken and given back in parts of this size: btrfs frees what was allocated at once only
  // as a whole.
  std::uint64_t part() const { return (bytes_ + kParts - 1) / kParts; }
  bool whole() const { return whole_.load(std::memory_order_acquire); }
  // Takes what is missing, if the disk has twice as much: what was given back just now is needed.
  // False: it has not.
  bool fill();
  // Gives back parts of so many bytes at least, but keeps half for the saved state. False: it does
  // not have that much, or is being filled, and nothing was given back.
  bool release(std::uint64_t least_bytes);
  // Gives back all there is. False: there is nothing.
  bool release_all();

  static constexpr const char* kFileName = "full-disk.reserve";

 private:
  static constexpr std::uint64_t kParts = 4;

  // Opens what an earlier process has left; false: nothing.
  bool open() LV_REQUIRES(mutex_);
  bool shrink_to(std::uint64_t size) LV_REQUIRES(mutex_);
  DiskFailure grow() LV_REQUIRES(mutex_);

  Disk& disk_;
  const std::uint64_t bytes_;
  std::atomic<bool> whole_;
  Mutex mutex_;
  // Stays open: descriptors may run out, too.
  std::unique_ptr<File> file_ LV_GUARDED_BY(mutex_);
  std::uint64_t size_ LV_GUARDED_BY(mutex_) = 0;
};

}  // namespace leveret::queue::store
