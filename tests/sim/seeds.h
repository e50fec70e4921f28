#pragma once

#include <cstdint>
#include <functional>

namespace leveret::sim {

// Runs simulate(), which throws what is violated, as a test, with the seeds from LEVERET_SIM_FIRST
// on. The variable `count_from` says how many; LEVERET_SIM_SEED runs only that one, and tells what
// happens. A long run prints how far it is, so that it can be resumed.
void run_seeds(const char* count_from, std::uint64_t usual_count,
               const std::function<void(std::uint64_t)>& simulate);

}  // namespace leveret::sim
