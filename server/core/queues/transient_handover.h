#pragma once

#include <cstdint>
#include <vector>

#include "queue/queue_counts.h"
#include "server/runtime/loop/ask.h"

// A leader that stops in order appends its transient messages to the journal, under the sequence
// numbers that they have. The next leader recovers them like any stored message. "Transient" means
// every message that its queue has not stored. Exclusive queues are left out.
//
// The functions that take the control loop are called on it, and answer on it.
namespace leveret::server {

// Sizes are as in queue::TransientCounts.
struct HandoverPlan {
  queue::TransientCounts all;
  // Each queue keeps its oldest messages up to this size, so one long queue cannot crowd out the
  // short ones.
  std::uint64_t bytes_per_queue = UINT64_MAX;
  // How many messages do not fit. It is exact if the messages of each queue have equal sizes.
  std::uint64_t dropped = 0;
};

HandoverPlan share_handover_limit(std::vector<queue::TransientCounts> queues,
                                  std::uint64_t limit_bytes);

// Counts the transient messages of all loops, and changes nothing.
void plan_handover(Loop& control, std::uint64_t limit_bytes, const Reply<HandoverPlan>& then);

// Has each loop store its transient messages after its last iteration. What it cannot store is
// counted as discarded. The caller stops the loops when then() runs.
// REQUIRES: the queues are frozen, and the clients have been told to leave.
void keep_transient_messages(Loop& control, std::uint64_t limit_bytes, const Task& then);

}  // namespace leveret::server
