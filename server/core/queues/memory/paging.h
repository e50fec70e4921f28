#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <set>
#include <utility>
#include <vector>

#include "server/core/queues/memory/memory_meter.h"
#include "server/core/queues/queue_identity.h"
#include "server/runtime/loop/deadline_timer.h"
#include "server/runtime/loop/loop.h"
#include "server/runtime/process/memory_plan.h"

namespace leveret::server {

class QueueHost;

// The part of a loop that keeps messages within the memory plan: it moves the largest queues to the
// disk, and holds publishers back while the disk is slower than they are.
//
// Home loop: the one given.
class Paging {
 public:
  explicit Paging(Loop& loop);
  ~Paging();
  Paging(const Paging&) = delete;
  Paging& operator=(const Paging&) = delete;

  // All loops share it.
  MemoryMeter& meter() const { return *meter_; }

  void set_plan(const MemoryPlan& plan);
  const MemoryPlan& plan() const { return plan_; }
  // `any`: a memory or disk alarm is on.
  void set_alarm(bool any, bool memory_low);
  bool has_memory_alarm() const { return memory_low_; }
  // Called when holds_publishers() or writes_backlog() ends.
  void on_release(std::function<void()> call) { on_release_ = std::move(call); }

  // Publishers send faster than the disk takes what memory cannot hold, or than the journal gets
  // shorter: they are not read.
  bool holds_publishers() const { return holds_publishers_; }
  // The part of that which also holds back the messages that the broker moves itself.
  bool is_store_behind() const { return is_store_behind_; }
  // The queue is pumped when a holder of so many bytes may have more.
  void wait_as_holder(const QueueId& queue, std::uint64_t bytes);
  // After a publish to a queue without consumers. True: the queue has more in memory than it needs,
  // and its publisher is not to be read while writes_backlog(). Other publishers are not affected.
  bool note_unconsumed(QueueHost& host);
  bool writes_backlog() const { return writes_backlog_; }
  // Whether there is room for a message that the broker can do without, such as a trace message.
  bool has_spare_room(std::uint64_t bytes) const {
    const auto alive =
        static_cast<std::uint64_t>(std::max<std::int64_t>(queue::Message::bytes_alive(), 0));
    return !alarm_ && alive + bytes < plan_.watermark / 4 * 3;
  }
  // Reading ahead stays far below the memory at which publishers are held.
  bool may_read_ahead(std::uint64_t bytes) const;
  // Reads have been waiting for a while. All loops then give up whatever they can.
  void note_starving();
  bool is_far_over_budget() const { return is_far_over_; }
  const queue::PageSizes& page_sizes() const { return plan_.pages; }

 private:
  // What the loops tell each other. All are times.
  struct Signals {
    std::atomic<MonotonicMs> starving_until{0};
    std::atomic<MonotonicMs> crowded_until{0};  // see LoopBudget::holds_publishers()
    std::atomic<MonotonicMs> next_wake_up{0};
  };

  // An idle loop may have the queues that should be paged out.
  void wake_other_loops();
  void page_out();
  // Takes at least so many bytes out of memory, if queues have them.
  void page_out_largest(std::uint64_t wanted);
  // The size of the pages that a queue writes. `least`: what page_out_largest() has come down to.
  // `backlogs`: how many queues of this loop have one.
  std::uint64_t page_bytes_for(QueueHost& host, std::uint64_t least, std::uint64_t backlogs) const;
  void page_out_unconsumed();
  // Frees the entries of returned messages, a few pages at a time.
  void list_returned();
  void hold_publishers(bool hold);
  // Has the state saved, so that the disk space of what was consumed comes back.
  void free_space();

  Loop& loop_;
  const std::shared_ptr<Signals> signals_;
  const std::shared_ptr<MemoryMeter> meter_;
  DeadlineTimer poll_{loop_, [] {}};  // causes a loop iteration
  MemoryPlan plan_;
  std::function<void()> on_release_;
  bool alarm_ = false;
  bool memory_low_ = false;
  bool holds_publishers_ = false;
  bool writes_backlog_ = false;
  std::vector<QueueId> unconsumed_;      // from note_unconsumed()
  MonotonicMs unconsumed_again_at_ = 0;  // after an attempt that moved nothing
  bool is_far_over_ = false;
  bool is_store_behind_ = false;
  bool is_over_ = false;
  std::set<QueueId> holders_;     // from wait_as_holder()
  int smaller_pages_ = 0;         // times that their sizes were halved for want of large queues
  bool free_timer_runs_ = false;  // free_space() waits for it
  MonotonicMs paged_at_ = 0;      // when page_out() looked last
  MonotonicMs list_again_at_ = 0;
  MonotonicMs look_again_at_ = 0;  // not before that at each queue
};

inline Paging& paging_of(const Loop& loop) {
  return loop.part<Paging>();
}

}  // namespace leveret::server
