#include "server/runtime/loop/outboxes.h"

#include <gtest/gtest.h>
#include <string>
#include <utility>
#include <vector>

namespace leveret::server::outboxes_test {
namespace {

constexpr std::uint16_t kControl = 2;

using Batches = std::vector<std::pair<int, std::string>>;

// Each batch as its mails in a row, except for those to `held`.
Batches deliver(Outboxes<char>& outboxes, int held = -1) {
  Batches batches;
  outboxes.deliver([&](std::uint16_t to, std::vector<char>&& mails) {
    if (to == held) return false;
    batches.emplace_back(to, std::string(mails.begin(), mails.end()));
    return true;
  });
  return batches;
}

TEST(Outboxes, CollectOneBatchForEachLoop) {
  Outboxes<char> outboxes(kControl);
  EXPECT_TRUE(outboxes.empty());
  for (const auto& [to, mail] : {std::pair{0, 'a'}, {1, 'b'}, {0, 'c'}}) outboxes.add(to, mail);
  EXPECT_FALSE(outboxes.has_for_control());
  EXPECT_EQ(deliver(outboxes), (Batches{{0, "ac"}, {1, "b"}}));
  EXPECT_TRUE(outboxes.empty());
  EXPECT_TRUE(deliver(outboxes).empty());
}

TEST(Outboxes, MailForTheControlLoopKeepsItsPlaceAmongAllOther) {
  Outboxes<char> outboxes(kControl);
  for (const auto& [to, mail] :
       {std::pair{0, 'a'}, {kControl, 'b'}, {kControl, 'c'}, {1, 'd'}, {0, 'e'}, {kControl, 'f'}}) {
    outboxes.add(to, mail);
  }
  EXPECT_TRUE(outboxes.has_for_control());
  EXPECT_EQ(deliver(outboxes),
            (Batches{{0, "a"}, {kControl, "bc"}, {1, "d"}, {0, "e"}, {kControl, "f"}}));
  EXPECT_FALSE(outboxes.has_for_control());
}

TEST(Outboxes, WhatCannotBeDeliveredYetStaysInOrder) {
  Outboxes<char> outboxes(kControl);
  for (const auto& [to, mail] : {std::pair{0, 'a'}, {1, 'b'}, {kControl, 'c'}, {0, 'd'}}) {
    outboxes.add(to, mail);
  }
  EXPECT_EQ(deliver(outboxes, 0), (Batches{{1, "b"}, {kControl, "c"}}));
  EXPECT_FALSE(outboxes.empty());
  outboxes.add(0, 'e');
  EXPECT_EQ(deliver(outboxes), (Batches{{0, "ade"}}));
}

}  // namespace
}  // namespace leveret::server::outboxes_test
