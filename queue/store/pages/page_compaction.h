#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <vector>

#include "queue/store/attached_queues.h"
#include "queue/store/pages/page_jobs.h"
#include "queue/store/store_parts.h"

namespace leveret::queue::store {

// Moves the pages of one loop out of sparse segment files. The worker copies the live messages of a
// page to a new file, and the page then gets that location. Its old location is gone like a
// consumed page, so the old file stays until a saved state has the new one.
//
// Lifetime: a member of its QueueStore. Answers of the worker that come later are dropped.
class PageCompaction {
 public:
  // What the Store has decided after a saved state.
  struct Plan {
    std::vector<std::uint32_t> segments;  // to be emptied, in this order
    MonotonicMs start_at = 0;
  };

  PageCompaction(const StoreParts& parts, AttachedQueues& queues, PageJobs& jobs)
      : parts_(parts), queues_(queues), jobs_(jobs) {}

  // This loop's input for the next plan: the sum over its stored pages.
  struct Measurement {
    SegmentUse use;
    std::uint64_t dead_bytes = 0;

    void add(const Page& page);
  };
  void note_measured(const Measurement& measurement);
  // Whether the segment files are large enough to be worth compacting at all.
  bool is_relevant() const {
    return parts_.segments->bytes_on_disk() > parts_.compaction_slack_bytes;
  }
  // Whether the last measurement is outdated, so that a state should be saved. Visits all pages.
  bool needs_new_plan();

  void follow(Plan plan);
  // Starts no further copy until the next plan.
  void stop() { is_stopped_ = true; }
  // Must be called now and then while has_work(), because a plan waits for its time and for space.
  void proceed();
  bool has_work() const { return !is_stopped_ && !(plan_.segments.empty() && to_move_.empty()); }
  // No state may be collected meanwhile, as it could release the files that the worker reads.
  bool is_copying() const { return is_copying_; }
  std::uint64_t pages_moved() const { return pages_moved_; }

 private:
  struct Candidate {
    std::size_t rank = 0;  // of the first file of the plan that it needs
    QueueKey queue = 0;
    PageNumber page = 0;
  };
  struct Copy;
  struct Batch;

  void list_pages();
  Batch take_batch();
  // Runs on the worker. Returns false if the batch must be tried again later.
  static bool copy_pages(Segments& segments, Batch* batch);
  void finish(const Batch& batch, bool is_done);
  void apply(const Copy& copy);

  const StoreParts& parts_;
  AttachedQueues& queues_;
  PageJobs& jobs_;
  Plan plan_;                       // Its segments are cleared once their pages are listed.
  std::vector<Candidate> to_move_;  // The last one is next.
  MonotonicMs retry_at_ = 0;
  std::uint64_t measured_dead_bytes_ = 0;
  bool was_misjudged_ = false;  // A page has more live bytes than were measured.
  bool is_stopped_ = true;
  bool is_copying_ = false;
  std::uint64_t pages_moved_ = 0;
  std::shared_ptr<int> alive_ = std::make_shared<int>(0);
};

}  // namespace leveret::queue::store
