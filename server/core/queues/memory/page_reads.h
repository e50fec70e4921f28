#pragma once

#include <cstdint>
#include <deque>
#include <memory>

#include "queue/paging/page.h"
#include "server/core/queues/memory/memory_meter.h"
#include "server/core/queues/queue_identity.h"
#include "server/runtime/loop/deadline_timer.h"

namespace leveret::server {

class QueueHost;

// Starts the page reads of one loop's queues when the MemoryMeter has room for them.
//
// Home loop: the one given.
class PageReads {
 public:
  explicit PageReads(Loop& loop) : loop_(loop) {}
  ~PageReads();
  PageReads(const PageReads&) = delete;
  PageReads& operator=(const PageReads&) = delete;

  // For a kPageIn. May be called in the middle of a queue's command.
  void request(QueueHost& host, queue::PageNumber page);
  // The same without an immediate attempt. The queue or the page may be gone.
  void enqueue(const QueueId& queue, queue::PageNumber page);
  // Queues of this loop have worked, so a client may have begun to wait for one of the pages.
  void review() {
    if (!waiting_.empty()) [[unlikely]]
      retry_soon();
  }

 private:
  struct Request {
    QueueId queue;
    queue::PageNumber page = 0;
    MonotonicMs since = 0;
  };

  // The page would only wait in memory for the dead letters of other queues.
  bool is_too_early(const QueueHost& host, const queue::Page& page) const;
  bool try_start(QueueHost& host, const queue::Page& page);
  void retry_soon();
  void retry();

  Loop& loop_;
  DeadlineTimer timer_{loop_, [this] { retry(); }};
  std::deque<Request> waiting_;
  std::shared_ptr<MemoryMeter> waits_at_;  // It may outlive the loop's Paging.
  MonotonicMs started_at_ = 0;             // the last read
  // The last read that no client has waited for.
  std::weak_ptr<const queue::MemoryClaim> background_;
  MonotonicMs background_at_ = 0;
};

}  // namespace leveret::server
