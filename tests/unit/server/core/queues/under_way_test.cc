#include "server/core/queues/publish/under_way.h"

#include <gtest/gtest.h>
#include <vector>

namespace leveret::server::under_way_test {
namespace {

TEST(UnderWay, WithNothingUnderWayNobodyWaits) {
  UnderWay under_way;
  bool ran = false;
  under_way.when_ended([&] { ran = true; });
  EXPECT_TRUE(ran);
}

TEST(UnderWay, WhatBeginsLaterKeepsNobodyWaiting) {
  UnderWay under_way;
  const auto first = under_way.begin();
  const auto second = under_way.begin();
  std::vector<int> ran;
  under_way.when_ended([&] { ran.push_back(1); });
  const auto later = under_way.begin();
  under_way.when_ended([&] { ran.push_back(2); });
  under_way.end(second);
  EXPECT_TRUE(ran.empty());
  under_way.end(first);
  EXPECT_EQ(ran, std::vector<int>{1});
  EXPECT_TRUE(under_way.any());
  under_way.end(later);
  EXPECT_EQ(ran, (std::vector<int>{1, 2}));
  EXPECT_FALSE(under_way.any());
}

}  // namespace
}  // namespace leveret::server::under_way_test
