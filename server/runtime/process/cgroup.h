#pragma once

#include <cstdint>
#include <optional>
#include <string>

namespace leveret::server {

// What the control groups of this process allow it, each the least of its own group and all above
// it that can be seen from here. Unset: no limit.
struct CgroupLimits {
  std::optional<std::uint64_t> memory_bytes;
  std::optional<double> processors;  // 1.5: one and a half seconds of CPU time a second
};

// Versions 1 and 2 of cgroups, also side by side. `root` stands before the names of all files, for
// tests; empty: the system's own.
CgroupLimits read_cgroup_limits(const std::string& root = "");

}  // namespace leveret::server
