#include <cstdio>
#include <gtest/gtest.h>

#include "tests/sim/cluster/world.h"
#include "tests/sim/seeds.h"

namespace leveret::sim {
namespace {

TEST(Simulation, OfAClusterLosesNothing) {
  World::Tally tally;
  run_seeds("LEVERET_SIM_CLUSTER_SEEDS", 1000,
            [&tally](std::uint64_t seed) { World(seed).run(&tally); });
  std::printf(
      "%lu faults, %lu takeovers, %lu changes of members, %lu repairs, %lu messages confirmed\n",
      tally.faults, tally.takeovers, tally.changes_of_members, tally.differences, tally.confirmed);
  EXPECT_GT(tally.takeovers, 0U);
}

// Without offer_log(), a leader here trims its log up to the very entry whose acknowledgement is
// lost, and then needs that follower for a majority.
TEST(Simulation, OfAClusterGoesOnWithAFollowerAtTheLogsBase) {
  World::Tally tally;
  EXPECT_NO_THROW(World(9465).run(&tally));
  EXPECT_GT(tally.confirmed, 0U);
}

}  // namespace
}  // namespace leveret::sim
