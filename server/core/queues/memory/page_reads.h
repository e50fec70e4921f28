#pragma once

#include <cstdint>
#include <deque>
#include <memory>

#include "queue/memory/memory_claim.h"
#include "queue/paging/page.h"
#include "server/core/queues/queue_identity.h"
#include "server/runtime/loop/deadline_timer.h"

namespace leveret::server {

class QueueHost;

// Starts the page reads of one loop's queues when there is memory for them. A read that a client
// waits for gets more memory than one for expiry or a length limit.
//
// Home loop: the one given.
class PageReads {
 public:
  explicit PageReads(Loop& loop) : loop_(loop) {}

  // For a kPageIn. May be called in the middle of a queue's command.
  void request(QueueHost& host, queue::PageNumber page);
  // The same without an immediate attempt. The queue or the page may be gone.
  void enqueue(const QueueId& queue, queue::PageNumber page);

 private:
  struct Request {
    QueueId queue;
    queue::PageNumber page = 0;
    MonotonicMs since = 0;
  };

  // The page would only wait in memory for the dead letters of other queues.
  bool is_too_early(const QueueHost& host, const queue::Page& page) const;
  bool try_start(QueueHost& host, const queue::Page& page, MonotonicMs waited_ms);
  void retry();

  Loop& loop_;
  DeadlineTimer timer_{loop_, [this] { retry(); }};
  std::deque<Request> waiting_;
  MonotonicMs pause_ms_ = 1;
  // The last read that no client has waited for.
  std::weak_ptr<const queue::MemoryClaim> background_;
  MonotonicMs background_at_ = 0;
};

}  // namespace leveret::server
