#include "queue/containers/sparse_seq_set.h"

#include <cstdint>
#include <gtest/gtest.h>
#include <random>
#include <set>

namespace leveret::queue::sparse_seq_set_test {
namespace {

TEST(SparseSeqSet, BehavesLikeASet) {
  SparseSeqSet set;
  std::set<std::uint64_t> model;
  std::seed_seq seed{1};
  std::mt19937_64 random(seed);
  for (int step = 0; step < 5000; ++step) {
    const std::uint64_t base = (random() % 2) << 40;
    const std::uint64_t seq = base + random() % 200;
    ASSERT_EQ(set.contains(seq), model.contains(seq));
    if (random() % 2 == 0) {
      set.insert(seq);
      model.insert(seq);
    } else {
      set.erase(seq);
      model.erase(seq);
    }
  }
  for (const std::uint64_t seq : model) {
    EXPECT_FALSE(set.empty());
    set.erase(seq);
  }
  EXPECT_TRUE(set.empty());
}

}  // namespace
}  // namespace leveret::queue::sparse_seq_set_test
