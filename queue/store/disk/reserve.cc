#include "queue/store/disk/reserve.h"

#include <algorithm>
#include <random>
#include <utility>
#include <vector>

namespace leveret::queue::store {
namespace {

// No file system can compress or deduplicate these bytes.
DiskFailure write_random_bytes(File& file, std::uint64_t from, std::uint64_t end) {
  std::mt19937_64 random(std::random_device{}());
  std::vector<std::uint64_t> words((end - from) / sizeof(std::uint64_t) + 1);
  std::ranges::generate(words, std::ref(random));
  const iovec part{words.data(), end - from};
  return file.write_at(from, {&part, 1});
}

}  // namespace

bool Reserve::open() {
  if (file_) return true;
  auto found = disk_.open(kFileName, Disk::OpenMode::kReadWrite);
  if (!found) return false;
  const auto size = (*found)->size();
  if (!size) return false;
  file_ = std::move(*found);
  // An older release, a crash or a copy of the directory may have left a sparse file.
  const std::uint64_t occupied = file_->occupied_bytes().value_or(*size);
  size_ = occupied < *size ? occupied - occupied % part() : *size;
  return true;
}

DiskFailure Reserve::occupy(std::uint64_t size) {
  const auto before = file_->occupied_bytes();
  if (auto error = file_->allocate(size)) return error;
  const auto after = file_->occupied_bytes();
  if (!before || !after || *after >= *before + (size - size_) / 2) return std::nullopt;
  // The file system has only made the file longer, as ZFS does.
  DiskFailure error = write_random_bytes(*file_, size_, size);
  if (error) file_->truncate(size_);
  return error;
}

DiskFailure Reserve::grow() {
  if (!file_) {
    auto created = disk_.open(kFileName, Disk::OpenMode::kCreate);
    if (!created) return created.error();
    file_ = std::move(*created);
  }
  constexpr std::uint64_t kBlockBytes = 4096;
  for (std::uint64_t step = part(); size_ < bytes_;) {
    const std::uint64_t size = std::min(bytes_, (size_ / step + 1) * step);
    DiskFailure error = occupy(size);
    if (error && (!error->disk_full() || step <= kBlockBytes)) return error;
    if (error) {
      step /= 2;
    } else {
      size_ = size;
    }
  }
  if (auto error = file_->sync()) return error;
  return disk_.sync_directory();
}

bool Reserve::fill() {
  if (whole()) return true;
  const Lock lock(mutex_);
  const bool is_whole = refill();
  held_bytes_ = size_;
  return is_whole;
}

bool Reserve::refill() {
  open();
  if (size_ < bytes_) {
    const auto space = disk_.space();
    // Such a disk takes the space for a write only at the next sync.
    if (disk_.copies_on_write() && space && space->free < 2 * (bytes_ - size_)) return false;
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

void Reserve::lend(For purpose, std::uint64_t bytes, const std::function<bool()>& write) {
  const Lock lock(mutex_);
  const std::uint64_t kept = static_cast<std::uint64_t>(purpose) * part();
  if (bytes_ == 0 || !open() || (kept > 0 && size_ < kept + bytes)) return;
  // The file system needs some space for itself.
  for (std::uint64_t step = bytes + part() / 8 + 1; size_ > kept; step *= 2) {
    std::uint64_t size = size_ - std::min(step, size_ - kept);
    if (disk_.copies_on_write()) size -= size % part();
    if (!shrink_to(size) || write()) break;
  }
  refill();
  held_bytes_ = size_;
}

}  // namespace leveret::queue::store
