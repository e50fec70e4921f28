#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <vector>

#include "queue/store/pages/segments.h"
#include "queue/store/records/record_batch.h"

// The messages of a backlog often lie side by side in one journal file. That range of the file is
// then their page, and they are not written again.
namespace leveret::queue::store {

// Remembers where some of a loop's messages are in the journal, about 1,000 for each file. It only
// gives hints, which find_page() checks.
//
// Used by its loop alone.
class JournalIndex {
 public:
  explicit JournalIndex(std::uint64_t file_bytes) : spacing_(file_bytes / 1024) {}

  // The record of this message will begin at `offset` of the next batch.
  void note_record(const QueueSeq& message, std::uint64_t offset) {
    if (offset < next_sample_at_) return;
    unwritten_.push_back({message, {0, offset}});
    next_sample_at_ = offset + spacing_;
  }
  // That batch was appended at `begin`. Returns true if the index has grown.
  bool note_batch(const JournalPlace& begin, std::uint64_t bytes);
  void forget_before(std::uint32_t file);
  // Where to search for the page. Empty: its messages are too few, too far apart, or changed.
  std::optional<JournalRange> locate(StoreId queue, const std::vector<Entry>& run) const;

 private:
  struct Sample {
    QueueSeq message;
    JournalPlace place;
  };

  const std::uint64_t spacing_;       // in bytes
  std::uint64_t next_sample_at_ = 0;  // an offset in the next batch
  std::vector<Sample> unwritten_;
  std::deque<Sample> samples_;  // oldest first
};

// Reads [begin, end) of a journal file. Returns a location only if reading that gives exactly the
// page's entries, and little else. It blocks, and reports no errors: the page is then copied.
std::optional<PageLocation> find_page(Disk& disk, const FileName& file, std::uint64_t begin,
                                      std::uint64_t end, const PageWrite& page,
                                      std::int64_t wall_minus_monotonic);

}  // namespace leveret::queue::store
