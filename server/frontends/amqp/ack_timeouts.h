#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <unordered_map>

#include "protocol/base/clock.h"
#include "protocol/base/ids.h"
#include "server/core/clients/unacked_deliveries.h"
#include "server/runtime/loop/mail.h"

namespace leveret::server {

// Deliveries of one channel that must be acknowledged within a time (x-consumer-timeout).
//
// No delivery has a time stamp of its own. Now and then mark() notes how far delivery tags have
// got; a delivery is taken to be as old as the first mark behind it. So a timeout is never found
// early, and late by a mark and a check: by less than a fifth of it, or two seconds.
class AckTimeouts {
 public:
  struct Watch {
    std::int64_t timeout_ms = 0;
    std::string consumer_tag;  // empty: basic.get
    std::string queue;
  };
  struct Overdue {
    std::uint64_t delivery_tag = 0;
    Watch watch;
  };

  // From now on, also for what was delivered before. A timeout of 0 is none.
  void watch_consumer(ConsumerKey key, Watch watch);
  // Deliveries by basic.get from that queue.
  void watch_gets(const QueueId& queue, Watch watch);
  // The consumer gets nothing more; what it has not acknowledged is still watched.
  void consumer_gone(ConsumerKey key);

  // `last_tag` was the last one delivered by now. REQUIRES: neither goes back.
  void mark(MonotonicMs now, std::uint64_t last_tag);
  // The oldest delivery whose time is over.
  std::optional<Overdue> find_overdue(MonotonicMs now, const UnackedDeliveries& unacked) const;
  // Forgets marks that no delivery needs any more.
  void forget_before(std::uint64_t oldest_tag);
  // Nothing is unacknowledged.
  void reset();

  // How often to mark and look: a tenth of the shortest timeout, a second at most.
  MonotonicMs interval_ms() const;
  std::size_t mark_count() const { return marks_.size(); }

 private:
  struct Mark {
    MonotonicMs at;
    std::uint64_t tag;
  };
  struct Watched {
    Watch watch;
    bool gone = false;
  };

  const Watch* find(const UnackedDeliveries::Entry& entry) const;
  // 0: none.
  std::int64_t shortest_ms() const;

  std::unordered_map<ConsumerKey, Watched> consumers_;
  std::unordered_map<QueueId, Watch> gets_;
  std::deque<Mark> marks_;
};

}  // namespace leveret::server
