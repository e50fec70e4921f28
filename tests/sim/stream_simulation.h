#pragma once

#include <cstdint>

namespace leveret::sim {

// Streams through several lives of a broker: two plain ones that get the same messages, one with a
// limit, one that is compacted, and one for dead letters. Throws what went wrong.
void simulate_streams(std::uint64_t seed);

}  // namespace leveret::sim
