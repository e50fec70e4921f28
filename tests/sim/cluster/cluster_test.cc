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
      "%lu faults, %lu takeovers, %lu changes of members, %lu repairs, %lu discards, %lu runs with "
      "refused connections, %lu messages confirmed\n",
      tally.faults, tally.takeovers, tally.changes_of_members, tally.differences, tally.discards,
      tally.refusals, tally.confirmed);
  EXPECT_GT(tally.takeovers, 0U);
}

}  // namespace
}  // namespace leveret::sim
