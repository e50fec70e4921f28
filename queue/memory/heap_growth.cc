#include "queue/memory/heap_growth.h"

#include <algorithm>
#include <cstdint>
#include <cstdlib>
#include <sys/mman.h>
#include <sys/resource.h>
#include <unistd.h>

namespace leveret::queue {
namespace {

// Two of them stay under the free end of a heap that malloc gives back to the system.
constexpr std::size_t kStep = 60 * 1024;
// Larger blocks bring enough pages themselves.
constexpr std::size_t kBlockMax = kStep / 2;
// A heap that is not growing is looked at again after this much at most: each look makes malloc
// sort what is free.
constexpr std::size_t kPauseMax = 1024 * 1024;

thread_local constinit std::size_t until_look = 0;  // bytes until the next look
thread_local constinit std::size_t look_pause = kStep;

std::uintptr_t page_size() {
  static const auto bytes = static_cast<std::uintptr_t>(sysconf(_SC_PAGESIZE));
  return bytes;
}

// Pages that the system has given this thread.
long pages_given() {
  rusage usage{};
  getrusage(RUSAGE_THREAD, &usage);
  return usage.ru_minflt;
}

// Whether the heap had to grow for another step, which is there at once then.
bool grow() {
  void* room = std::malloc(kStep);
  if (room == nullptr) return false;
  const std::uintptr_t begin = reinterpret_cast<std::uintptr_t>(room) / page_size() * page_size();
  const long before = pages_given();
  // Where the system can't, the pages come one by one when they are used. mincore() would tell
  // whether there is anything to do, but common seccomp filters kill whoever calls it.
  const bool done = madvise(reinterpret_cast<void*>(begin), kStep, MADV_POPULATE_WRITE) == 0;
  const bool grows = done && pages_given() > before;
  std::free(room);
  return grows;
}

}  // namespace

void HeapGrowth::expect(std::size_t bytes) {
  if (bytes > kBlockMax) return;
  if (until_look < bytes) {
    look_pause = grow() ? kStep : std::min(2 * look_pause, kPauseMax);
    until_look = look_pause;
  }
  until_look -= std::min(until_look, bytes);
}

}  // namespace leveret::queue
