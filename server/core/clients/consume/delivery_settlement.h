#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <vector>

#include "server/core/clients/consume/unacked_deliveries.h"
#include "server/core/durability/turn_journal.h"
#include "server/core/queues/home_queues.h"

// How a client's acknowledgements reach their queues, for every protocol. `loop` is that of the
// client, and the caller runs on it.
namespace leveret::server {

// May reorder `entries`. A queue of this loop may deliver more messages before the call returns.
// As a call, this would add instructions to every acknowledgement.
[[gnu::always_inline]] inline void settle_deliveries(
    Loop& loop, SettleKind kind, std::vector<UnackedDeliveries::Entry>& entries) {
  // An acknowledgement holds once it was answered for, even if this process dies before the queue's
  // loop has heard of it.
  if (kind == SettleKind::kAck) {
    for (const auto& entry : entries) {
      if (entry.store_key != 0) store_of(loop).settle_elsewhere(entry.store_key, entry.seq);
    }
  }
  if (entries.size() == 1 && entries.front().queue.loop == loop.index()) {
    const std::array seqs{entries.front().seq};
    if (QueueHost* host = queues_of(loop).find(entries.front().queue)) host->settle(kind, seqs);
    return;
  }
  // One queue at a time, in the order given within each.
  const auto by_queue = [](const auto& a, const auto& b) { return a.queue < b.queue; };
  if (!std::is_sorted(entries.begin(), entries.end(), by_queue)) {
    std::stable_sort(entries.begin(), entries.end(), by_queue);
  }
  std::vector<MessageSeq> seqs;
  for (auto at = entries.begin(); at != entries.end();) {
    const QueueId queue = at->queue;
    seqs.clear();
    for (; at != entries.end() && at->queue == queue; ++at) seqs.push_back(at->seq);
    if (queue.loop != loop.index()) {
      loop.send(queue.loop, SettleMail{kind, queue, seqs});
    } else if (QueueHost* host = queues_of(loop).find(queue)) {
      host->settle(kind, seqs);
    }
  }
}

}  // namespace leveret::server
