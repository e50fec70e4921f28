#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "queue/store/attached_queues.h"
#include "queue/store/disk/disk_budget.h"
#include "queue/store/held_records.h"
#include "queue/store/pages/page_compaction.h"
#include "queue/store/pages/page_jobs.h"

namespace leveret::queue::store {

// One loop's part of a saved state. Gets the messages that need old journal files out of them, then
// records each queue at a moment at which all of it is in the journal or in stored pages. With many
// queues that takes several steps, and the loop serves its clients in between.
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

  // `step`: see Store::Options::state_step.
  StateCollector(AttachedQueues& queues, HeldRecords& held, PageJobs& pages,
                 PageCompaction& compaction, const DiskBudget& budget, std::size_t step)
      : queues_(queues),
        held_(held),
        pages_(pages),
        compaction_(compaction),
        budget_(budget),
        step_(step) {}

  // Messages leave the files up to `up_to`. Less than `rewrite_bytes` is appended again; more goes
  // to pages. REQUIRES: the previous state is complete.
  void begin(std::uint32_t up_to, std::uint64_t rewrite_bytes, std::function<void(State)> then);
  // A state is being collected, and its next step does not have to wait for the worker.
  bool may_proceed() const { return collecting_ && !awaits_worker(); }
  // Takes the next step. REQUIRES: may_proceed(), all records up to now are written, and all pages
  // are handed to the worker.
  void proceed(std::uint32_t current_file, std::uint32_t format_limit, RecordBatch* batch);

 private:
  enum class Phase : std::uint8_t {
    kStart,
    kSearch,      // Finds the queues that need the old journal files.
    kLeave,       // These queues leave the files.
    kLeft,        // Waits until their messages are written.
    kRecord,      // Records the queues whose pages are all stored.
    kRecordRest,  // Records the others, while no page is being written.
  };
  struct Collecting {
    std::uint32_t up_to = 0;
    std::uint64_t rewrite_bytes = 0;
    std::function<void(State)> then;
    Phase phase = Phase::kStart;
    std::vector<QueueKey> to_visit = {};  // in this phase
    std::vector<QueueKey> for_next_phase = {};
    std::uint64_t leaving_bytes = 0;
    PageCompaction::Measurement measurement = {};
    State state = {};
  };

  bool awaits_worker() const;
  // Calls visit(QueueKey, MessageQueue&) until the step's budget is used up. Returns whether the
  // phase is complete.
  template <typename Visit>
  bool visit_queues(Visit visit);
  void enter(Phase phase);
  void start();
  void search();
  void leave_journal();
  void begin_recording();
  void record_queues(std::uint32_t format_limit);
  void record(QueueKey key, MessageQueue& core, std::uint32_t format_limit);
  void finish();

  AttachedQueues& queues_;
  HeldRecords& held_;
  PageJobs& pages_;
  PageCompaction& compaction_;
  const DiskBudget& budget_;
  const std::size_t step_;
  std::size_t visited_ = 0;  // queues and pages, in this step
  std::optional<Collecting> collecting_;
};

}  // namespace leveret::queue::store
