#include "queue/memory/memory_count.h"

#include <atomic>
#include <set>

#include "protocol/base/mutex.h"

namespace leveret::queue {
namespace {

struct Counter;

struct Registry {
  Mutex mutex;
  std::set<Counter*> counters LV_GUARDED_BY(mutex);
  // What threads that have ended left behind.
  std::int64_t ended LV_GUARDED_BY(mutex) = 0;
  std::int64_t ended_entries LV_GUARDED_BY(mutex) = 0;
};

// Never destroyed: threads may end after the program's statics.
Registry& registry() {
  static auto* instance = new Registry();
  return *instance;
}

struct Counter {
  // Written by its thread alone, so a plain load and store suffice.
  std::atomic<std::int64_t> bytes{0};
  std::atomic<std::int64_t> entry_bytes{0};

  Counter() {
    const Lock lock(registry().mutex);
    registry().counters.insert(this);
  }
  ~Counter() {
    const Lock lock(registry().mutex);
    registry().counters.erase(this);
    registry().ended += bytes.load(std::memory_order_relaxed);
    registry().ended_entries += entry_bytes.load(std::memory_order_relaxed);
  }
};

thread_local Counter own_counter;

}  // namespace

void MemoryCount::add(std::int64_t bytes) {
  own_counter.bytes.store(own_counter.bytes.load(std::memory_order_relaxed) + bytes,
                          std::memory_order_relaxed);
}

std::int64_t MemoryCount::total() {
  const Lock lock(registry().mutex);
  std::int64_t sum = registry().ended;
  for (const Counter* each : registry().counters)
    sum += each->bytes.load(std::memory_order_relaxed);
  return sum;
}

void EntryCount::add(std::int64_t bytes) {
  own_counter.entry_bytes.store(own_counter.entry_bytes.load(std::memory_order_relaxed) + bytes,
                                std::memory_order_relaxed);
}

std::int64_t EntryCount::total() {
  const Lock lock(registry().mutex);
  std::int64_t sum = registry().ended_entries;
  for (const Counter* each : registry().counters)
    sum += each->entry_bytes.load(std::memory_order_relaxed);
  return sum;
}

}  // namespace leveret::queue
