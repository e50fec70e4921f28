#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "queue/store/attached_queues.h"
#include "queue/store/held_records.h"
#include "queue/store/page_compaction.h"
#include "queue/store/page_jobs.h"

namespace leveret::queue::store {

// One loop's part of a saved state. Gets the messages that need old journal files out of them, then
// tells the state as of a moment at which everything in it is in the journal or in stored pages.
//
// Lifetime: a member of its QueueStore.
class StateCollector {
 public:
  struct State {
    std::vector<std::string> queue_states;
    std::vector<PageLocation> gone;  // pages that the state does not speak of any more
    // The oldest journal file that a message needs.
    std::uint32_t oldest_needed = ~std::uint32_t{0};
    std::uint64_t bytes_bound_to_journal = 0;  // see MessageQueue
    SegmentUse segment_use;
    std::uint32_t format = kFirstFormat;  // of `queue_states`
  };

  StateCollector(AttachedQueues& queues, HeldRecords& held, PageJobs& pages,
                 PageCompaction& compaction)
      : queues_(queues), held_(held), pages_(pages), compaction_(compaction) {}

  // Messages leave the files up to `up_to`. Less than `rewrite_bytes` is appended again; more goes
  // to pages. REQUIRES: !active().
  void begin(std::uint32_t up_to, std::uint64_t rewrite_bytes, std::function<void(State)> then);
  bool active() const { return collecting_.has_value(); }
  // Takes the next step. REQUIRES: active(), and all records and pages up to now are written.
  void proceed(std::uint32_t current_file, std::uint32_t format_limit, RecordBatch* batch);

 private:
  struct Collecting {
    std::uint32_t up_to = 0;
    std::uint64_t rewrite_bytes = 0;
    std::function<void(State)> then;
    bool left = false;
  };

  // True: something has to be written before the next step.
  bool leave_journal();
  State current_state(std::uint32_t format_limit);

  AttachedQueues& queues_;
  HeldRecords& held_;
  PageJobs& pages_;
  PageCompaction& compaction_;
  std::optional<Collecting> collecting_;
};

}  // namespace leveret::queue::store
