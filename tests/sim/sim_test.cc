#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <gtest/gtest.h>
#include <unistd.h>

#include "tests/sim/simulation.h"
#include "tests/sim/stream_simulation.h"
#include "tests/sim/trace.h"

// LEVERET_SIM_SEEDS: how many; LEVERET_SIM_FIRST: the first of them; LEVERET_SIM_SEED: only this
// one, telling what happens.
namespace leveret::sim {
namespace {

std::uint64_t current_seed = 0;

std::uint64_t number(const char* name, std::uint64_t otherwise) {
  const char* text = std::getenv(name);
  return text == nullptr ? otherwise : std::strtoull(text, nullptr, 10);
}

void on_abort(int) {
  std::fprintf(stderr, "seed %llu\n", static_cast<unsigned long long>(current_seed));
  std::fflush(stdout);
  std::signal(SIGABRT, SIG_DFL);
  std::raise(SIGABRT);
}

// Empty: nothing went wrong.
std::string run(std::uint64_t seed) {
  current_seed = seed;
  try {
    Simulation(seed).run();
    // One of streams takes several times as long.
    if (seed % 4 == 0) simulate_streams(seed);
    return "";
  } catch (const std::exception& violation) {
    return violation.what();
  }
}

TEST(Simulation, OfTheStoreLosesNothing) {
  std::signal(SIGABRT, on_abort);
  if (std::getenv("LEVERET_SIM_SEED") != nullptr) {
    trace_on = true;
    EXPECT_EQ(run(number("LEVERET_SIM_SEED", 0)), "");
    return;
  }
  const std::uint64_t first = number("LEVERET_SIM_FIRST", 1);
  const std::uint64_t seeds = number("LEVERET_SIM_SEEDS", 10000);
  int failures = 0;
  for (std::uint64_t seed = first; seed < first + seeds && failures < 20; ++seed) {
    const std::string violation = run(seed);
    if (violation.empty()) continue;
    ++failures;
    ADD_FAILURE() << "LEVERET_SIM_SEED=" << seed << ": " << violation;
  }
}

}  // namespace
}  // namespace leveret::sim

int main(int argc, char** argv) {
  testing::InitGoogleTest(&argc, argv);
  return RUN_ALL_TESTS();
}
