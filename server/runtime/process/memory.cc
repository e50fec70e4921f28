#include "server/runtime/process/memory.h"

#include <algorithm>
#include <cstdlib>
#include <fstream>
#include <malloc.h>
#include <unistd.h>

#include "server/runtime/process/cgroup.h"

namespace leveret::server {

std::uint64_t available_memory() {
  const std::uint64_t machine = static_cast<std::uint64_t>(sysconf(_SC_PHYS_PAGES)) *
                                static_cast<std::uint64_t>(sysconf(_SC_PAGESIZE));
  return std::min(read_cgroup_limits().memory_bytes.value_or(machine), machine);
}

void fit_allocator(std::uint64_t watermark) {
  constexpr std::uint64_t kRoomy = std::uint64_t{512} << 20;
  if (watermark >= kRoomy) {
    // After it has freed a mapped block, glibc takes blocks of up to that size from its heaps, and
    // keeps twice as much free. Large bodies then reuse pages. Setting these limits with mallopt()
    // would keep them from rising further.
    void* volatile block = std::malloc(std::size_t{4} << 20);
    return std::free(block);
  }
  // Messages are made by loops when they are published and by the worker when they are read back.
  // With a heap each, both heaps would grow to the budget.
  mallopt(M_ARENA_MAX, 1);
}

std::uint64_t resident_memory() {
  std::ifstream statm("/proc/self/statm");
  std::uint64_t total = 0;
  std::uint64_t resident = 0;
  statm >> total >> resident;
  return resident * static_cast<std::uint64_t>(sysconf(_SC_PAGESIZE));
}

}  // namespace leveret::server
