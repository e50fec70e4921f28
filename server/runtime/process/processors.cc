#include "server/runtime/process/processors.h"

#include <algorithm>
#include <cmath>
#include <sched.h>
#include <thread>

#include "server/runtime/process/cgroup.h"

namespace leveret::server {

unsigned available_processors() {
  cpu_set_t allowed;
  CPU_ZERO(&allowed);
  // Fails on machines with more processors than the set has room for.
  unsigned count = sched_getaffinity(0, sizeof allowed, &allowed) == 0
                       ? static_cast<unsigned>(CPU_COUNT(&allowed))
                       : std::thread::hardware_concurrency();
  if (const auto quota = read_cgroup_limits().processors) {
    count = static_cast<unsigned>(std::min<double>(count, std::ceil(*quota)));
  }
  return std::max(count, 1u);
}

std::uint16_t default_loop_count(unsigned processors, std::uint64_t watermark,
                                 std::uint64_t memory) {
  constexpr std::uint64_t kLoopsMax = 64;
  // A busy loop keeps up to 4 MiB in buffers and free blocks, which no budget counts. All loops
  // together may take an eighth of the watermark.
  constexpr std::uint64_t kBytesPerLoop = std::uint64_t{32} << 20;
  // One loop carries more than a core's worth of clients; a second one on a machine that also runs
  // the kernel's network stack and the clients costs hand-overs without gaining throughput.
  if (processors <= 2) return 1;
  // A tiny watermark is there to block publishers, and a reload will raise it again.
  const std::uint64_t usable = watermark < kBytesPerLoop ? memory / 2 : std::min(watermark, memory);
  return static_cast<std::uint16_t>(std::clamp<std::uint64_t>(
      usable / kBytesPerLoop, 1, std::min<std::uint64_t>(processors, kLoopsMax)));
}

}  // namespace leveret::server
