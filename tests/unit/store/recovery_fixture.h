#pragma once

#include <cstddef>
#include <cstdint>
#include <gtest/gtest.h>
#include <memory>
#include <string>
#include <vector>

#include "disk_words.h"
#include "queue/store/recovery/recovery.h"
#include "queue/store/saved_state.h"
#include "store_words.h"

namespace leveret::queue::store {

inline MessageTarget to(StoreId queue, std::uint64_t seq, std::uint32_t count = 0,
                        bool delivered = false) {
  return {{queue, seq}, count, delivered};
}

// What a restart finds in files that the test wrote.
class RecoveryTest : public testing::Test {
 protected:
  void put(std::uint32_t number, Records& records, std::uint64_t zeros = 0) {
    const FileName name = journal_name(number);
    disk_.put(name.text(), records.bytes(name) + std::string(zeros, '\0'));
  }
  // A segment with one page of the queue, in the state that is saved.
  Page page(StoreId queue, const std::vector<std::uint64_t>& seqs) {
    auto run = std::make_shared<std::vector<Entry>>();
    for (std::uint64_t seq : seqs) {
      Entry& entry = run->emplace_back();
      entry.seq = MessageSeq(seq);
      entry.message = message("p" + std::to_string(seq));
    }
    Segments segments(disk_, [this] { return ++salt_; });
    segments.set_next_number(next_segment_++);
    Page page;
    page.location = (*segments.write({{queue, 1, run}}, 0))[0];
    page.top_level = true;
    page.alive = SeqSet(seqs.front(), seqs.back());
    for (std::uint64_t seq : seqs) page.alive.insert(seq);
    page.body_bytes = 2 * seqs.size();
    return page;
  }
  void save(std::uint32_t number, std::uint32_t journal_first, const QueueState& queue) {
    SavedState state;
    state.number = number;
    state.journal_first = journal_first;
    state.next_segment = next_segment_;
    std::string payload;
    append_queue_state(queue, &payload);
    ASSERT_FALSE(save_state(disk_, state, {payload}, [this] { return ++salt_; }));
  }
  std::size_t files(FileKind kind) { return count_files(disk_, kind); }

  FakeDisk disk_;
  std::uint64_t salt_ = 0;
  std::uint32_t next_segment_ = 1;
};

}  // namespace leveret::queue::store
