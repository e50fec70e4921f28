#include "protocol/base/shared_map.h"

#include <algorithm>
#include <compare>
#include <gtest/gtest.h>
#include <map>
#include <random>
#include <vector>

namespace leveret::shared_map_test {
namespace {

TEST(SharedMap, AgreesWithAStandardMapAndLeavesItsCopiesAlone) {
  std::mt19937 random(1);
  SharedMap<unsigned, unsigned> map;
  std::map<unsigned, unsigned> model;
  for (int round = 0; round < 200; ++round) {
    const auto copy = map;
    const auto model_before = model;
    for (auto left = random() % 20; left > 0; --left) {
      const auto key = static_cast<unsigned>(random() % 300);
      const auto value = static_cast<unsigned>(random() % 4);
      if (value == 0) {
        ASSERT_EQ(map.remove(key), model.erase(key) > 0);
      } else {
        ASSERT_EQ(map.set(key, value), model.insert_or_assign(key, value).second);
      }
    }
    ASSERT_EQ(map.size(), model.size());
    ASSERT_TRUE(std::equal(map.begin(), map.end(), model.begin(), model.end()));
    ASSERT_TRUE(std::equal(map.lower_bound(150), map.end(), model.lower_bound(150), model.end()));
    ASSERT_TRUE(std::equal(copy.begin(), copy.end(), model_before.begin(), model_before.end()));
    ASSERT_EQ(map == copy, model == model_before);
    auto replayed = model_before;
    each_difference(copy, map, [&](unsigned key, const unsigned* before, const unsigned* after) {
      EXPECT_EQ(before, copy.get(key));
      EXPECT_TRUE(before == nullptr || after == nullptr || *before != *after);
      replayed.erase(key);
      if (after != nullptr) replayed.emplace(key, *after);
    });
    ASSERT_EQ(replayed, model);
  }
}

struct CountedKey {
  static inline int comparisons = 0;
  int value = 0;

  std::strong_ordering operator<=>(const CountedKey& other) const {
    ++comparisons;
    return value <=> other.value;
  }
};

TEST(SharedMap, AChangeAndItsDifferenceVisitFewKeysOfALargeMap) {
  SharedMap<CountedKey, int> map;
  for (int i = 0; i < 20'000; ++i) map.set({2 * i}, 0);
  EXPECT_LE(map.height(), 16);
  for (const int key : {0, 1, 8190, 16'382, 20'001, 39'998, 40'000}) {
    auto changed = map;
    CountedKey::comparisons = 0;
    if (!changed.remove({key})) changed.set({key}, 1);
    std::vector<int> found;
    each_difference(map, changed, [&](const CountedKey& it, const int*, const int*) {
      found.push_back(it.value);
    });
    EXPECT_EQ(found, std::vector{key});
    EXPECT_LT(CountedKey::comparisons, 300);
  }
}

}  // namespace
}  // namespace leveret::shared_map_test
