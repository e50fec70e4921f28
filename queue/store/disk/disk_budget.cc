#include "queue/store/disk/disk_budget.h"

#include <algorithm>
#include <utility>

namespace leveret::queue::store {

void DiskBudget::note_free(std::uint64_t free, std::uint64_t limit) {
  // A larger limit is there for other programs, or to block publishers.
  constexpr std::uint64_t kMoveFloorMax = std::uint64_t{1} << 30;
  const auto as_signed = [](std::uint64_t bytes) {
    return static_cast<std::int64_t>(std::min<std::uint64_t>(bytes, INT64_MAX / 2));
  };
  headroom_ = as_signed(free) - as_signed(limit);
  optional_bytes_ = 0;
  stream_floor_ = std::min(limit / 4, 4 * usual_file_bytes_);
  is_short_ = free < std::max(std::min(limit, kMoveFloorMax), 4 * usual_file_bytes_);
  is_very_short_ = free < std::min(limit / 2, kMoveFloorMax);
}

std::int64_t DiskBudget::spare_bytes() const {
  // The store may still have to copy a full journal to pages, before it can delete those files.
  return headroom_ - 8 * static_cast<std::int64_t>(usual_file_bytes_) - (std::int64_t{16} << 20);
}

Disk::Space DiskBudget::space() const {
  const auto found = disk_.space();
  return found ? *found : Disk::Space{.free = UINT64_MAX};
}

bool DiskBudget::fits_journal(std::uint64_t total) const {
  if (is_full()) return false;
  if (total < journal_.next_room()) return true;
  // A batch that does not fit into the next file gets one of its own.
  const Disk::Space left = space();
  return left.free > total + journal_.file_bytes() && left.file_max / 2 > total;
}

bool DiskBudget::fits_commit(std::uint64_t bytes, std::uint64_t total) const {
  // With copy-on-write, the room in a file may not exist. A complete reserve can lend this much,
  // and keeps the rest for acknowledgements.
  constexpr std::uint64_t kLentBytes = std::uint64_t{64} * 1024;
  if (total <= std::max(journal_.room() / 2, journal_.next_room()) &&
      (!copies_on_write_ || (total <= kLentBytes && journal_.reserve().whole())))
    return true;
  if (is_full()) return false;
  // The other claims count twice, because each may leave the rest of a file unused.
  const Disk::Space left = space();
  return left.free / left.copies > 2 * total - bytes + journal_.file_bytes() &&
         left.file_max / 2 > total;
}

std::uint64_t DiskBudget::written_at_most(DiskUse use, std::uint64_t bytes) const {
  // A saved state writes a message that is under way once more; see HeldRecords. The next journal
  // file always has room for twice a small amount.
  return use == DiskUse::kMove && !is_small(bytes) ? 2 * bytes : bytes;
}

bool DiskBudget::fits(DiskUse use, std::uint64_t bytes, std::uint64_t total) const {
  switch (use) {
    case DiskUse::kOptional:
      // It is written twice: to the journal, and to a page.
      return std::cmp_less(2 * (optional_bytes_ + bytes), spare_bytes()) && fits_journal(total);
    case DiskUse::kPublish: {
      if (is_small(bytes)) return true;
      const Disk::Space left = space();
      return left.free > total + journal_.file_bytes() && left.file_max / 2 > bytes;
    }
    case DiskUse::kCommit:
      return fits_commit(bytes, total);
    case DiskUse::kStream:
      return space().free > total + stream_floor_;
    case DiskUse::kMove:
      return fits_journal(written_at_most(use, total));
    case DiskUse::kReturn:
      return !is_full() || journal_.room() > journal_.file_bytes() / 2;
    case DiskUse::kFreeingPages:
      if (!is_small(total - bytes)) return space().free > 2 * total;
      // Shared bodies take far less than `bytes`, and a failed attempt loses nothing.
      return space().free > std::min(bytes, journal_.file_bytes() / 2);
    case DiskUse::kFreeingRewrite:
      return total <= journal_.room() / 2 || fits_journal(total);
  }
  return false;
}

bool DiskBudget::has_room(DiskUse use, std::uint64_t bytes) const {
  return fits(use, bytes, claimed_ + bytes);
}

bool DiskBudget::claim(DiskUse use, std::uint64_t bytes) {
  // No other program can take so much before the claimed records are written.
  constexpr std::int64_t kSafeHeadroom = std::int64_t{1} << 30;
  const std::uint64_t total = claimed_ += bytes;
  // Each loop may have a large message still to write. Most small ones are written already.
  constexpr std::uint64_t kLargeBytes = std::uint64_t{1} << 20;
  const std::uint64_t unwritten = bytes < kLargeBytes ? std::min(total, 8 * kLargeBytes) : total;
  const bool needs_file = use != DiskUse::kPublish && headroom_ < kSafeHeadroom;
  if (!fits(use, bytes, total) ||
      (needs_file && !journal_.set_aside(written_at_most(use, unwritten)))) {
    release(bytes);
    if (!is_small(bytes)) give_back_space();
    return false;
  }
  if (use == DiskUse::kOptional) optional_bytes_ += bytes;
  return true;
}

void DiskBudget::give_back_space() {
  journal_.give_back([this] { return claimed_ == 0; });
}

std::uint64_t DiskBudget::room_for_pages() const {
  if (is_full()) return 0;
  const std::uint64_t free = space().free;
  // The messages of a page that fails may have to go to the journal, so the margin is wide.
  const std::uint64_t left = free - std::min(free, 2 * (claimed_ + journal_.file_bytes()));
  return left / static_cast<std::uint64_t>(4 << std::min(page_writes_.load(), 8));
}

}  // namespace leveret::queue::store
