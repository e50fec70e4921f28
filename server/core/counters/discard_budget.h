#pragma once

#include <atomic>
#include <cstdint>

namespace leveret::server {

// What the loops share about kept messages; see queues/discard_keeper.h. It is a part of the
// control loop. Any thread.
struct DiscardBudget {
  // `headroom`: the free bytes above the limit of the disk alarm, which may be negative.
  void note_disk(std::int64_t headroom, std::uint64_t journal_file_bytes) {
    const auto file = static_cast<std::int64_t>(journal_file_bytes);
    // The store may still have to copy a full journal to pages, before it can delete those files.
    const std::int64_t spare = headroom - 8 * file - (std::int64_t{16} << 20);
    // A kept message is written twice: to the journal, and to a page.
    disk_allowance = spare / 2;
    // Old messages begin to go before new ones are refused.
    disk_shortage = 2 * file - spare;
    disk_headroom = headroom;
  }

  // Messages since the start.
  std::atomic<std::uint64_t> kept = 0;
  std::atomic<std::uint64_t> not_kept = 0;
  std::atomic<std::uint64_t> evicted = 0;  // for the size bound or for disk space

  // Bytes.
  std::atomic<std::int64_t> disk_allowance = INT64_MAX;  // may be kept until the next note_disk()
  std::atomic<std::int64_t> disk_shortage = 0;           // if positive, should be evicted
  std::atomic<std::int64_t> disk_headroom = 0;

  // Messages arrive faster than they are paged out or evicted.
  std::atomic<bool> is_behind = false;
  // Unacked messages, which cannot be evicted, exceed discarded.max_bytes.
  std::atomic<bool> is_full = false;
};

}  // namespace leveret::server
