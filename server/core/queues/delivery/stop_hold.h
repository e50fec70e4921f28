#pragma once

#include <cstdint>
#include <set>

#include "protocol/base/ids.h"
#include "queue/entry.h"
#include "server/runtime/loop/deadline_timer.h"

namespace leveret::server {

class QueueHost;

// What a queue may assume about the stop of its consumers.
struct StopTerms {
  // The stop will not wait for a job that begins now. Queues then use narrower margins.
  bool is_final = false;
  // The bytes of transient messages that the next leader gets, for all queues. 0: a single broker.
  std::uint64_t handover_bytes = 0;
  // False: an auto-delete queue is deleted when these consumers leave.
  bool stops_broker = true;
};

// Withholds the deliveries of one queue during a planned stop, so that no job begins that would be
// repeated. It does so only while the ready messages will still be there after the restart.
// Otherwise the consumers go on, and the queue keeps its order.
//
// Home loop: that of the QueueHost which owns it.
class StopHold {
 public:
  StopHold(Loop& loop, QueueHost& host);

  // The latest terms apply to all consumers that have been added.
  void add(ConsumerId id, const StopTerms& terms);
  void remove(ConsumerId id);
  // Whether a basic.get should wait, and ask again.
  bool withholds_get(const StopTerms& terms);
  // Must be called before the queue applies its limits to the message. It may deliver messages.
  void before_publish(const queue::Message& message);

 private:
  struct Size {
    std::uint64_t count = 0;
    std::uint64_t bytes = 0;
  };

  void begin(const StopTerms& terms);
  void on_timer();
  void review();
  void set_withholding(bool withholds);
  // `more` is about to arrive.
  bool can_wait(Size more) const;
  bool expires_too_soon(const queue::Entry* next) const;
  bool has_transient(const queue::Entry* next) const;
  bool fits_handover(std::uint64_t more_bytes) const;

  Loop& loop_;
  QueueHost& host_;
  DeadlineTimer timer_;
  StopTerms terms_;
  std::set<ConsumerId> consumers_;
  MonotonicMs asked_at_ = 0;
  bool is_active_ = false;  // False after a follower's clients have left.
  bool withholds_ = false;

  Size ready_at_start_;
  std::uint64_t backlog_bytes_at_start_ = 0;
  // The messages that have arrived since the start, or since the queue was last empty.
  struct Arrivals {
    MonotonicMs first_expiry = queue::kNever;
    std::uint64_t bytes = 0;
    bool has_transient = false;
  } arrivals_;
};

}  // namespace leveret::server
