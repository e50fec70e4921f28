#include "server/management/statistics/low_disks.h"

#include <gtest/gtest.h>
#include <string>

namespace leveret::server::low_disks_test {
namespace {

TEST(LowDisks, NamesTheVotersBelowTheLimitAfterTheReserveFullestFirst) {
  replication::Status status;
  status.reserve_bytes = 30;
  const auto add = [&](const char* name, std::uint64_t free, bool votes) {
    replication::PeerStatus& peer = status.peers.emplace_back();
    peer.name = name;
    peer.free_bytes = free;
    peer.votes = votes;
  };
  const auto below = [&](std::uint64_t limit) {
    std::string text;
    for (const LowDisk& disk : find_low_disks(status, /*least_free=*/70, limit))
      text += disk.node + "=" + std::to_string(disk.free) + " ";
    return text;
  };
  EXPECT_EQ(below(1000), "");
  add("a", 200, true);
  add("learner", 5, false);
  add("b", 100, true);
  add("c", 900, true);
  EXPECT_EQ(below(171), "b=70 a=170 ");
  EXPECT_EQ(below(170), "b=70 ");
  EXPECT_EQ(below(1), "b=70 ");
}

}  // namespace
}  // namespace leveret::server::low_disks_test
