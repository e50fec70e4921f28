#include <gtest/gtest.h>

#include "tests/sim/seeds.h"
#include "tests/sim/simulation.h"
#include "tests/sim/stream_simulation.h"

namespace leveret::sim {
namespace {

TEST(Simulation, OfTheStoreLosesNothing) {
  run_seeds("LEVERET_SIM_SEEDS", 5000, [](std::uint64_t seed) {
    Simulation(seed).run();
    // One of streams takes several times as long.
    if (seed % 4 == 0) simulate_streams(seed);
  });
}

TEST(Simulation, OfSelectorsGroupsAndRetriesKeepsOrderAndWaitsThroughCrashes) {
  run_seeds("LEVERET_SIM_SEEDS", 2000, [](std::uint64_t seed) { Simulation(seed, true).run(); });
}

}  // namespace
}  // namespace leveret::sim
