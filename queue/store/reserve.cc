#include "queue/store/reserve.h"

#include <algorithm>
#include <utility>

namespace leveret::queue::store {

bool Reserve::open() {
  if (file_) return true;
  auto found = disk_.open(kFileName, Disk::OpenMode::kReadWrite);
  if (!found) return false;
  const auto size = (*found)->size();
  if (!size) return false;
  file_ = std::move(*found);
  size_ = *size;
  return true;
}

DiskFailure Reserve::grow() {
  if (!file_) {
    auto created = disk_.open(kFileName, Disk::OpenMode::kCreate);
    if (!created) return created.error();
    file_ = std::move(*created);
  }
  while (size_ < bytes_) {
    const std::uint64_t size = std::min(bytes_, (size_ / part() + 1) * part());
    if (auto error = file_->allocate(size)) return error;
    size_ = size;
  }
  if (auto error = file_->sync()) return error;
  return disk_.sync_directory();
}

bool Reserve::fill() {
  if (whole()) return true;
  const Lock lock(mutex_);
  open();
  if (size_ < bytes_) {
    const auto space = disk_.space();
    if (space && space->free < 2 * (bytes_ - size_)) return false;
    // Any other failure will show where it matters.
    if (const DiskFailure error = grow(); error && error->no_space()) return false;
  }
  whole_.store(true, std::memory_order_release);
  return true;
}

bool Reserve::shrink_to(std::uint64_t size) {
  if (file_->truncate(size)) return false;
  size_ = size;
  whole_.store(false, std::memory_order_release);
  return true;
}

bool Reserve::release(std::uint64_t least_bytes) {
  if (!mutex_.try_lock()) return false;
  const Lock lock(mutex_, std::adopt_lock);
  if (bytes_ == 0 || !open() || size_ <= least_bytes) return false;
  const std::uint64_t parts_left = (size_ - least_bytes - 1) / part();
  return parts_left >= kParts / 2 && shrink_to(parts_left * part());
}

bool Reserve::release_all() {
  if (!mutex_.try_lock()) return false;
  const Lock lock(mutex_, std::adopt_lock);
  return bytes_ > 0 && open() && size_ > 0 && shrink_to(0);
}

}  // namespace leveret::queue::store
