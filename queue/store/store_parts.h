#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>

#include "protocol/base/clock.h"
#include "queue/store/disk/disk_budget.h"
#include "queue/store/disk/worker.h"
#include "queue/store/journal.h"
#include "queue/store/pages/segments.h"
#include "queue/store/store_clock.h"

namespace leveret::queue::store {

// What the Store lends to the QueueStore of one loop.
struct StoreParts {
  Journal* journal = nullptr;
  DiskBudget* budget = nullptr;
  Worker* worker = nullptr;
  Segments* segments = nullptr;  // changed on the worker only
  const Clock* clock = nullptr;
  StoreClock* store_clock = nullptr;
  std::uint64_t segment_bytes = UINT64_MAX;           // see Store::Options
  std::uint64_t compaction_slack_bytes = UINT64_MAX;  // likewise
  std::size_t state_step = SIZE_MAX;                  // likewise
  // Runs the task on this loop, soon; any thread.
  std::function<void(std::function<void()>)> post;
  // Damage that was found when a page was read; on this loop.
  std::function<void(const Damage&)> on_damage;
  // A page could not be written; on this loop.
  std::function<void(const DiskError&)> on_disk_error;
};

}  // namespace leveret::queue::store
