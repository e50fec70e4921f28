#include <gtest/gtest.h>
#include <iostream>

#include "tests/sim/seeds.h"
#include "tests/sim/simulation.h"
#include "tests/sim/stream_simulation.h"

namespace leveret::sim {
namespace {

void expect_coverage(const Simulation::Coverage& seen) {
  std::cout << seen.pages_moved << " pages moved, " << seen.crashes_in_compaction
            << " crashes in a compaction, " << seen.shared_images << " shared images, "
            << seen.starts_with_shared_images << " starts with them, "
            << seen.starts_with_journal_pages << " starts with pages in journal files, "
            << seen.starts_with_former_journals << " with renamed ones\n";
  // A replay, or a run of a few seeds, need not reach every path.
  if (seen.runs < 500) return;
  EXPECT_GT(seen.pages_moved, 0U);
  EXPECT_GT(seen.crashes_in_compaction, 0U);
  EXPECT_GT(seen.shared_images, 0U);
  EXPECT_GT(seen.starts_with_shared_images, 0U);
  EXPECT_GT(seen.starts_with_journal_pages, 0U);
  EXPECT_GT(seen.starts_with_former_journals, 0U);
}

TEST(Simulation, OfTheStoreLosesNothing) {
  Simulation::Coverage coverage;
  run_seeds("LEVERET_SIM_SEEDS", 5000, [&](std::uint64_t seed) {
    Simulation(seed, coverage).run();
    // One of streams takes several times as long.
    if (seed % 4 == 0) simulate_streams(seed);
  });
  expect_coverage(coverage);
}

TEST(Simulation, OfCompactionLosesNothing) {
  Simulation::Coverage coverage;
  run_seeds("LEVERET_SIM_SEEDS", 500,
            [&](std::uint64_t seed) { Simulation(seed, coverage).with_stragglers().run(); });
  expect_coverage(coverage);
}

TEST(Simulation, OfOffloadedMessagesLosesNothing) {
  Simulation::Coverage coverage;
  run_seeds("LEVERET_SIM_SEEDS", 3000, [&](std::uint64_t seed) {
    Simulation(seed, coverage, /*selects=*/seed % 3 == 0).with_offloading().run();
  });
  std::cout << coverage.crashes_with_offloaded << " crashes with offloaded messages, "
            << coverage.starts_with_offloaded << " starts with them, "
            << coverage.starts_with_dead_pages << " with pages of dead letters\n";
  if (coverage.runs < 500) return;
  EXPECT_GT(coverage.crashes_with_offloaded, 0U);
  EXPECT_GT(coverage.starts_with_offloaded, 0U);
  EXPECT_GT(coverage.starts_with_dead_pages, 0U);
}

TEST(Simulation, OfSelectorsGroupsAndRetriesKeepsOrderAndWaitsThroughCrashes) {
  Simulation::Coverage coverage;
  run_seeds("LEVERET_SIM_SEEDS", 2000,
            [&](std::uint64_t seed) { Simulation(seed, coverage, true).run(); });
  expect_coverage(coverage);
}

}  // namespace
}  // namespace leveret::sim
