#pragma once

#include <cstdint>

namespace leveret::server {

// How many processors this process can keep busy, at least one: those that it may run on, and no
// more than the quota of its cgroups, rounded up.
unsigned available_processors();

// How many event loops run unless the configuration says so. `watermark` and `memory`, which is all
// that the process may use, are in bytes.
std::uint16_t default_loop_count(unsigned processors, std::uint64_t watermark,
                                 std::uint64_t memory);

}  // namespace leveret::server
