#include "server/core/control/queues/queue_homes.h"

#include <algorithm>
#include <gtest/gtest.h>
#include <vector>

namespace leveret::server::queue_homes_test {
namespace {

TEST(QueueHomes, NoLoopGetsMoreThanTwiceItsShareOfTheFirstQueuesOfSets) {
  for (std::uint16_t loops = 2; loops <= 16; ++loops) {
    for (int set_size = 1; set_size <= 5; ++set_size) {
      constexpr int kShare = 4;
      QueueHomes homes(loops);
      QueueHomes::Declarer client;
      std::vector<int> declared(loops), restored(loops);
      for (int i = 0; i < kShare * loops * set_size; ++i) {
        const int busy = i % set_size == 0 ? 1 : 0;
        declared[homes.choose_home(client, 1, /*is_temporary=*/false)] += busy;
        restored[homes.take_home()] += busy;
      }
      EXPECT_LE(std::ranges::max(declared), 2 * kShare) << loops << " " << set_size;
      EXPECT_LE(std::ranges::max(restored), 2 * kShare) << loops << " " << set_size;
    }
  }
}

TEST(QueueHomes, OnlyAFewTemporaryQueuesStayWithTheirClient) {
  const QueueHomes homes(10);
  QueueHomes::Declarer client;
  for (int i = 0; i < 8; ++i) EXPECT_EQ(homes.choose_home(client, 7, /*is_temporary=*/true), 7);
  for (int i = 8; i < 80; ++i) EXPECT_NE(homes.choose_home(client, 7, /*is_temporary=*/true), 7);
}

}  // namespace
}  // namespace leveret::server::queue_homes_test
