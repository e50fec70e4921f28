#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>

#include "protocol/base/mutex.h"
#include "queue/store/disk/disk.h"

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

  bool whole() const { return whole_.load(std::memory_order_acquire); }
  std::uint64_t bytes() const { return bytes_; }
  // The size of the file after the last fill() or lend(). Does not block.
  std::uint64_t held_bytes() const { return held_bytes_; }
  // Takes as much of the missing space as the disk has. Returns whole().
  bool fill();

  // Nothing is freed without a saved state, so the others leave so many eighths.
  enum class For : std::uint8_t { kState = 0, kDefinitions = 2, kRecords = 3 };
  // Gives the disk about `bytes`, and calls write(). While that returns false for lack of space, it
  // gives more. It then takes back what is left, before another program does. Blocks while another
  // thread borrows. write() is not called if the reserve is too small.
  void lend(For purpose, std::uint64_t bytes, const std::function<bool()>& write);

  static constexpr const char* kFileName = "full-disk.reserve";

 private:
  // It is allocated in parts of this size: btrfs frees what was allocated at once only as a whole.
  std::uint64_t part() const { return (bytes_ + 7) / 8; }
  bool refill() LV_REQUIRES(mutex_);

  // Opens what an earlier process has left; false: nothing.
  bool open() LV_REQUIRES(mutex_);
  bool shrink_to(std::uint64_t size) LV_REQUIRES(mutex_);
  // Takes the space from size_ up to `size`, or none of it.
  DiskFailure occupy(std::uint64_t size) LV_REQUIRES(mutex_);
  DiskFailure grow() LV_REQUIRES(mutex_);

  Disk& disk_;
  const std::uint64_t bytes_;
  std::atomic<bool> whole_;
  std::atomic<std::uint64_t> held_bytes_{0};
  Mutex mutex_;
  // Stays open: descriptors may run out, too.
  std::unique_ptr<File> file_ LV_GUARDED_BY(mutex_);
  std::uint64_t size_ LV_GUARDED_BY(mutex_) = 0;
};

}  // namespace leveret::queue::store
