#include "queue/store/held_records.h"

#include <cstdint>
#include <gtest/gtest.h>
#include <map>
#include <random>
#include <vector>

namespace leveret::queue::store::held_records_test {
namespace {

TEST(HeldRecords, PlacesAreHeldAndReleasedInAnyOrder) {
  struct Expected {
    std::uint32_t file = 0;
    bool settled = false;
  };
  AttachedQueues queues;
  HeldRecords records(queues);
  std::map<QueueSeq, Expected> model;
  std::seed_seq seed{1};
  std::mt19937_64 random(seed);
  for (std::uint32_t file = 1; file < 5000; ++file) {
    const QueueSeq place{1 + random() % 3, 1 + random() % 200};
    ASSERT_EQ(records.holds(place), model.contains(place));
    if (!model.contains(place)) {
      ASSERT_EQ(records.find(place), nullptr);
      ASSERT_FALSE(records.release(place).has_value());
      records.hold(place, file);
      model[place].file = file;
    } else if (random() % 3 == 0) {
      records.find(place)->settled = model[place].settled = true;
    } else {
      ASSERT_EQ(records.release(place).value().settled, model[place].settled);
      model.erase(place);
    }
  }
  std::map<QueueKey, std::vector<std::uint64_t>> seqs;
  for (const auto& [place, expected] : model) seqs[place.queue].push_back(place.seq);
  for (const auto& [queue, all] : seqs) {
    EXPECT_EQ(records.held_seqs({queue, 0}, all.back() + 100), all);
    EXPECT_EQ(records.held_seqs({queue, all.front() + 1}, all.back() - all.front() - 1),
              std::vector(all.begin() + 1, all.end() - 1));
  }
  for (const auto& [place, expected] : model) {
    EXPECT_LE(records.oldest_file(), expected.file);
    records.release(place);
  }
  EXPECT_FALSE(records.holds_any());
  EXPECT_EQ(records.oldest_file(), UINT32_MAX);
}

TEST(HeldRecords, AQueueThatAlwaysHoldsAPlaceLetsOldJournalFilesGo) {
  AttachedQueues queues;
  HeldRecords records(queues);
  records.hold({1, 1}, 1);
  for (std::uint64_t seq = 2; seq < 100; ++seq) {
    records.hold({1, seq}, 2);
    records.release({1, seq - 1});
  }
  EXPECT_EQ(records.oldest_file(), 2u);
}

}  // namespace
}  // namespace leveret::queue::store::held_records_test
