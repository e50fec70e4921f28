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

}  // namespace leveret::server
