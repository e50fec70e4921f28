#include "queue/store/disk/disk_budget.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <utility>

namespace leveret::queue::store {
namespace {

// The rule for every write, in DiskBudget::fits(): it fits if space that the journal has prepared
// takes it, or if the disk keeps a floor of free bytes besides all claims. The table has the terms.
struct DiskTerms {
  enum class Prepared : std::uint8_t {
    kNothing,     // It does not go to the journal.
    kSmall,       // The file ahead always takes a small message.
    kNextFile,    // unless a writer has found the disk full
    kEitherFile,  // also half of the room in the current file
    kLastRoom,    // the same, even on a full disk
    kMargin,      // A few bytes fit anywhere. On a full disk, half a file stays for acks.
  };
  enum class Floor : std::uint8_t {
    kJournalFile,    // for the acks that follow
    kClaimsAndFile,  // The other claims count twice, as each may leave the rest of a file unused.
    kSideBySide,     // As kJournalFile, but a large write beside others needs much more.
    kOtherClaims,    // large claims, unless the journal has prepared the space for them
    kStreams,        // a part of the alarm's limit
    kNone,           // The write frees more than it takes, and a failed attempt loses nothing.
  };
  Prepared prepared;
  Floor floor;
  bool stops_when_full;
};

const DiskTerms& terms_of(DiskUse use) {
  using enum DiskTerms::Prepared;
  using enum DiskTerms::Floor;
  static constexpr std::array<DiskTerms, 9> kTerms{{
      {kNextFile, kJournalFile, true},    // kOptional, within spare_bytes()
      {kSmall, kJournalFile, false},      // kPublish
      {kLastRoom, kClaimsAndFile, true},  // kCommit
      {kNothing, kStreams, false},        // kStream
      {kNextFile, kSideBySide, true},     // kMove
      {kMargin, kJournalFile, true},      // kReturn
      {kNothing, kNone, false},           // kFreeingPages
      {kEitherFile, kJournalFile, true},  // kFreeingRewrite
      {kNothing, kOtherClaims, false},    // kPage
  }};
  static_assert(kTerms.size() == static_cast<std::size_t>(DiskUse::kPage) + 1);
  return kTerms[static_cast<std::size_t>(use)];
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
  wake_waiters();
}

void DiskBudget::note_full(bool full) {
  full_ += full ? 1 : -1;
  if (!full) wake_waiters();
}

void DiskBudget::release(std::uint64_t bytes) {
  claimed_ -= bytes;
  wake_waiters();
}

void DiskBudget::when_room(DiskUse use, std::uint64_t bytes, std::function<void()> then) {
  const Lock lock(mutex_);
  waiters_.push_back({use, bytes, std::move(then)});
  has_waiters_ = true;
}

void DiskBudget::wake_waiters() {
  if (!has_waiters_) return;
  std::vector<Waiter> woken;
  {
    const Lock lock(mutex_);
    for (Waiter& waiter : std::exchange(waiters_, {}))
      (has_room(waiter.use, waiter.bytes) ? woken : waiters_).push_back(std::move(waiter));
    has_waiters_ = !waiters_.empty();
  }
  for (const Waiter& waiter : woken) waiter.then();
}

std::int64_t DiskBudget::spare_bytes() const {
  // The store may still have to copy a full journal to pages, before it can delete those files.
  return headroom_ - 8 * static_cast<std::int64_t>(usual_file_bytes_) - (std::int64_t{16} << 20);
}

Disk::Space DiskBudget::space() const {
  const auto found = disk_.space();
  return found ? *found : Disk::Space{.free = UINT64_MAX};
}

std::uint64_t DiskBudget::written_at_most(DiskUse use, std::uint64_t bytes) const {
  // A saved state writes a message that is under way once more; see HeldRecords. The next journal
  // file always has room for twice a small amount.
  return use == DiskUse::kMove && !is_small(bytes) ? 2 * bytes : bytes;
}

bool DiskBudget::fits_prepared(DiskUse use, std::uint64_t bytes, std::uint64_t batch) const {
  using enum DiskTerms::Prepared;
  // With copy-on-write, the room in a file may not exist. A complete reserve can lend this much,
  // and keeps the rest for acknowledgements.
  constexpr std::uint64_t kLentBytes = std::uint64_t{64} * 1024;
  switch (terms_of(use).prepared) {
    case kNothing:
      break;
    case kSmall:
      return is_small(bytes);
    case kNextFile:
      return !is_full() && batch < journal_.next_room();
    case kEitherFile:
      return batch <= journal_.room() / 2 || (!is_full() && batch < journal_.next_room());
    case kLastRoom:
      return batch <= std::max(journal_.room() / 2, journal_.next_room()) &&
             (!copies_on_write_ || (batch <= kLentBytes && journal_.reserve().whole()));
    case kMargin:
      return !is_full() || journal_.room() > journal_.file_bytes() / 2;
  }
  return false;
}

std::uint64_t DiskBudget::free_bytes_needed(DiskUse use, std::uint64_t bytes, std::uint64_t batch,
                                            const Disk::Space& left) const {
  using enum DiskTerms::Floor;
  switch (terms_of(use).floor) {
    case kJournalFile:
      return batch + journal_.file_bytes();
    case kClaimsAndFile:
      return (2 * batch - bytes + journal_.file_bytes()) * left.copies;
    case kSideBySide: {
      // Together they could take the space in which the oldest journal file has to be copied.
      constexpr std::uint64_t kFactor = 4;
      const bool is_alone = is_small(bytes) || is_small(batch - written_at_most(use, bytes));
      return (is_alone ? 1 : kFactor) * batch + journal_.file_bytes();
    }
    case kOtherClaims:
      return is_small(batch - bytes) ||
                     batch - bytes <= std::max(journal_.room(), journal_.next_room())
                 ? 0
                 : batch;
    case kStreams:
      return batch + stream_floor_;
    case kNone:
      break;
  }
  // Shared bodies take far less than `bytes`, so this only protects large claims of others.
  return is_small(batch - bytes) ? std::min(bytes, journal_.file_bytes() / 2) : 2 * batch;
}

bool DiskBudget::fits(DiskUse use, std::uint64_t bytes, std::uint64_t total) const {
  // It is written twice: to the journal, and to a page.
  if (use == DiskUse::kOptional && !std::cmp_less(2 * (optional_bytes_ + bytes), spare_bytes()))
    return false;
  const DiskTerms& terms = terms_of(use);
  const std::uint64_t batch = written_at_most(use, total);
  if (fits_prepared(use, bytes, batch)) return true;
  if (terms.stops_when_full && is_full()) return false;
  const Disk::Space left = space();
  // A batch that does not fit into the next journal file gets one of its own.
  if (terms.prepared != DiskTerms::Prepared::kNothing &&
      left.file_max / 2 <= (use == DiskUse::kPublish ? bytes : batch))
    return false;
  const std::uint64_t needed = free_bytes_needed(use, bytes, batch, left);
  return needed == 0 || left.free > needed;
}

bool DiskBudget::has_room(DiskUse use, std::uint64_t bytes) const {
  return fits(use, bytes, claimed_ + bytes);
}

bool DiskBudget::sets_space_aside() const {
  // No other program can take so much before the claimed records are written.
  constexpr std::int64_t kSafeHeadroom = std::int64_t{1} << 30;
  return headroom_ < kSafeHeadroom;
}

bool DiskBudget::claim(DiskUse use, std::uint64_t bytes) {
  const std::uint64_t total = claimed_ += bytes;
  // Each loop may have a large message still to write. Most small ones are written already.
  constexpr std::uint64_t kLargeBytes = std::uint64_t{1} << 20;
  const std::uint64_t unwritten = bytes < kLargeBytes ? std::min(total, 8 * kLargeBytes) : total;
  const bool needs_file = use != DiskUse::kPublish && use != DiskUse::kPage && sets_space_aside();
  if (!fits(use, bytes, total) ||
      (needs_file && !journal_.set_aside(written_at_most(use, unwritten)))) {
    // This wakes nobody, or a waiter whose claim fails would wake itself.
    claimed_ -= bytes;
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
