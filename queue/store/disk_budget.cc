#include "queue/store/disk_budget.h"

#include <algorithm>
#include <utility>

namespace leveret::queue::store {
namespace {

std::uint64_t bytes_to_set_aside(DiskUse use, std::uint64_t bytes, std::uint64_t total) {
  constexpr std::uint64_t kLargeBytes = std::uint64_t{1} << 20;
  // Each loop may have a large message still to write, and a move can write it twice.
  if (bytes >= kLargeBytes) return use == DiskUse::kMove ? 2 * total : total;
  // Most small claims are written already, and the space of a file that is too large is lost.
  return std::min(total, bytes + 8 * kLargeBytes);
}

}  // namespace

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
    case DiskUse::kStream:
      return space().free > total + stream_floor_;
    case DiskUse::kMove:
      // A saved state writes a message that is under way once more; see HeldRecords.
      return fits_journal(is_small(total) ? total : 2 * total);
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
  const bool needs_file = use != DiskUse::kPublish && headroom_ < kSafeHeadroom;
  if (!fits(use, bytes, total) ||
      (needs_file && !journal_.set_aside(bytes_to_set_aside(use, bytes, total)))) {
    release(bytes);
    return false;
  }
  if (use == DiskUse::kOptional) optional_bytes_ += bytes;
  return true;
}

std::uint64_t DiskBudget::room_for_pages() const {
  if (is_full()) return 0;
  const std::uint64_t free = space().free;
  // The messages of a page that fails may have to go to the journal, so the margin is wide.
  const std::uint64_t left = free - std::min(free, 2 * (claimed_ + journal_.file_bytes()));
  return left / static_cast<std::uint64_t>(4 << std::min(page_writes_.load(), 8));
}

}  // namespace leveret::queue::store
