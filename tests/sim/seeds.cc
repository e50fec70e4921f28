#include "tests/sim/seeds.h"

#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <gtest/gtest.h>
#include <spdlog/spdlog.h>

#include "tests/sim/trace.h"

namespace leveret::sim {
namespace {

std::uint64_t current_seed = 0;

std::uint64_t number(const char* name, std::uint64_t otherwise) {
  const char* text = std::getenv(name);
  return text == nullptr ? otherwise : std::strtoull(text, nullptr, 10);
}

void on_abort(int) {
  // NOLINTBEGIN(bugprone-signal-handler): the process ends, and the seed is all that matters.
  std::fprintf(stderr, "seed %llu\n", static_cast<unsigned long long>(current_seed));
  std::fflush(stdout);
  // NOLINTEND(bugprone-signal-handler)
  std::signal(SIGABRT, SIG_DFL);
  std::raise(SIGABRT);
}

}  // namespace

void run_seeds(const char* count_from, std::uint64_t usual_count,
               const std::function<void(std::uint64_t)>& simulate) {
  std::signal(SIGABRT, on_abort);
  trace_on = std::getenv("LEVERET_SIM_SEED") != nullptr;
  if (!trace_on) spdlog::set_level(spdlog::level::off);
  const std::uint64_t first = number("LEVERET_SIM_SEED", number("LEVERET_SIM_FIRST", 1));
  const std::uint64_t end = first + (trace_on ? 1 : number(count_from, usual_count));
  int failures = 0;
  for (current_seed = first; current_seed < end && failures < 20; ++current_seed) {
    try {
      simulate(current_seed);
    } catch (const std::exception& violation) {
      ++failures;
      ADD_FAILURE() << "LEVERET_SIM_SEED=" << current_seed << ": " << violation.what();
    }
    if (current_seed % usual_count != 0) continue;
    std::printf("%d failed; go on with LEVERET_SIM_FIRST=%lu\n", failures, current_seed + 1);
    std::fflush(stdout);
  }
}

}  // namespace leveret::sim
