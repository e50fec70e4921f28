#include "server/core/retained/topic_claims.h"

#include <cstdint>
#include <gtest/gtest.h>

namespace leveret::server::retained::topic_claims_test {
namespace {

TEST(TopicClaims, ATopicIsFreeAfterTheLastRoundThatHasClaimedIt) {
  TopicClaims claims;
  TopicClaims::Round first{0, 1};
  TopicClaims::Round second{0, 2};
  std::uint16_t holder = 0;
  ASSERT_TRUE(claims.claim(7, &first, &holder));
  ASSERT_TRUE(claims.claim(7, &second, &holder));
  EXPECT_TRUE(claims.release(first).empty());
  EXPECT_FALSE(claims.empty());
  EXPECT_TRUE(claims.release(second).empty());
  EXPECT_TRUE(claims.empty());
}

TEST(TopicClaims, BusyLoopsTakeTurns) {
  TopicClaims claims;
  TopicClaims::Round first{1, 1};
  TopicClaims::Round second{1, 2};
  TopicClaims::Round other{2, 1};
  std::uint16_t holder = 0;
  ASSERT_TRUE(claims.claim(7, &first, &holder));
  EXPECT_TRUE(claims.claim(8, &other, &holder));
  EXPECT_FALSE(claims.claim(7, &other, &holder));
  EXPECT_EQ(holder, 1);
  EXPECT_FALSE(claims.claim(7, &second, &holder));
  EXPECT_EQ(claims.release(first).at(0).loop, 2);
  EXPECT_TRUE(claims.claim(7, &other, &holder));
  EXPECT_TRUE(claims.adopt(7, &other));
  EXPECT_EQ(claims.release(other).at(0).loop, 1);
}

}  // namespace
}  // namespace leveret::server::retained::topic_claims_test
