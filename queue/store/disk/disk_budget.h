#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <vector>

#include "protocol/base/mutex.h"
#include "queue/store/disk/disk.h"
#include "queue/store/journal.h"

namespace leveret::queue::store {

// What a write is for. As the disk fills up, these stop in about this order. Acknowledgements,
// saved states and deletions never ask: they have the Reserve.
enum class DiskUse : std::uint8_t {
  kOptional,        // a discarded message that is kept
  kPublish,         // Its publisher is also blocked by the disk alarm.
  kCommit,          // the messages of a transaction, which may have arrived before the alarm
  kStream,          // messages of a stream that leave the journal for its own files
  kMove,            // a dead letter, a delayed message that is due, or a changed message
  kReturn,          // the delivery count of a returned message
  kFreeingPages,    // messages that leave an old journal file for pages
  kFreeingRewrite,  // the same, for the current journal file
  kPage,            // a part of a segment file, while it is being written
};

// Decides what may still be written. A batch that the journal cannot take stops its whole loop,
// acknowledgements included, so everything large asks here first. Any thread.
class DiskBudget {
 public:
  // Both must outlive it.
  DiskBudget(Disk& disk, Journal& journal, std::uint64_t journal_file_bytes)
      : disk_(disk),
        journal_(journal),
        usual_file_bytes_(journal_file_bytes),
        copies_on_write_(disk.copies_on_write()) {}

  // The result of each check of the disk alarm, in bytes. One thread at a time.
  void note_free(std::uint64_t free, std::uint64_t limit);
  // A writer that finds no space says so, and again when it does.
  void note_full(bool full);
  bool is_full() const { return full_ > 0; }
  // The journal should then keep no old files.
  bool is_short() const { return is_short_ || is_full(); }
  // Less than half of the alarm's limit is free.
  bool is_very_short() const { return is_very_short_; }
  // The free bytes above the alarm's limit, and the part of them that DiskUse::kOptional may take.
  // Both may be negative.
  std::int64_t headroom() const { return headroom_; }
  std::int64_t spare_bytes() const;

  // Whether so many bytes fit besides all claims.
  bool has_room(DiskUse use, std::uint64_t bytes) const;
  bool has_room_without_claims(DiskUse use, std::uint64_t bytes) const {
    return fits(use, bytes, bytes);
  }
  // There is always a journal file ahead that takes a message of this size.
  bool is_small(std::uint64_t bytes) const { return bytes < journal_.file_bytes() / 2; }
  // As has_room(), and the bytes then count until release().
  bool claim(DiskUse use, std::uint64_t bytes);
  void release(std::uint64_t bytes);
  // Calls then() once, in the first note_free(), note_full() or release() that finds has_room().
  // That may be on any thread, so then() should only post to its own. It claims nothing.
  void when_room(DiskUse use, std::uint64_t bytes, std::function<void()> then);
  std::uint64_t claimed() const { return claimed_; }
  // Whether so little is free that the journal allocates the space for claims.
  bool sets_space_aside() const;
  // Frees what the journal has set aside for claims, if all of them are released.
  void give_back_space();

  // How much one loop may page out now in order to free memory.
  std::uint64_t room_for_pages() const;
  void count_page_write(int change) { page_writes_ += change; }
  bool writes_pages() const { return page_writes_ > 0; }

 private:
  struct Waiter {
    DiskUse use;
    std::uint64_t bytes;
    std::function<void()> then;
  };

  void wake_waiters();
  Disk::Space space() const;
  std::uint64_t written_at_most(DiskUse use, std::uint64_t bytes) const;
  // `total` includes `bytes`.
  bool fits(DiskUse use, std::uint64_t bytes, std::uint64_t total) const;
  // `batch`: what the write and all claims take together.
  bool fits_prepared(DiskUse use, std::uint64_t bytes, std::uint64_t batch) const;
  std::uint64_t free_bytes_needed(DiskUse use, std::uint64_t bytes, std::uint64_t batch,
                                  const Disk::Space& left) const;

  Disk& disk_;
  Journal& journal_;
  const std::uint64_t usual_file_bytes_;
  const bool copies_on_write_;
  std::atomic<int> full_{0};
  std::atomic<int> page_writes_{0};
  std::atomic<std::int64_t> headroom_{INT64_MAX / 2};
  std::atomic<std::uint64_t> stream_floor_{0};  // the free bytes that streams leave
  std::atomic<bool> is_short_{false};
  std::atomic<bool> is_very_short_{false};
  std::atomic<std::uint64_t> optional_bytes_{0};  // claimed since note_free()
  std::atomic<std::uint64_t> claimed_{0};
  std::atomic<bool> has_waiters_{false};
  Mutex mutex_;
  std::vector<Waiter> waiters_ LV_GUARDED_BY(mutex_);
};

}  // namespace leveret::queue::store
