#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <vector>

#include "server/core/clients/unacked_deliveries.h"
#include "server/core/durability/turn_journal.h"
#include "server/core/queues/dead_letter.h"
#include "server/core/queues/home_queues.h"

// How a client's acknowledgements reach their queues, for every protocol. `loop` is that of the
// client, and the caller runs on it.
namespace leveret::server {

// May reorder `entries`. A queue of this loop may deliver more messages before the call returns.
// As a call, this would add instructions to every acknowledgement.
[[gnu::always_inline]] inline void settle_deliveries(
    Loop& loop, SettleMail::Kind kind, std::vector<UnackedDeliveries::Entry>& entries) {
  // An acknowledgement holds once it was answered for, even if this process dies before the queue's
  // loop has heard of it.
  if (kind == SettleMail::Kind::kAck) {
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

// Call it before a transaction's publishes, for each of its settlements. Otherwise a new message
// could be dropped as a duplicate of one that the same transaction removes. Nothing is stored.
inline void release_deduplication_values(Loop& loop, SettleMail::Kind kind,
                                         const std::vector<UnackedDeliveries::Entry>& entries) {
  if (kind != SettleMail::Kind::kAck && kind != SettleMail::Kind::kReject) return;
  for (auto at = entries.begin(); at != entries.end();) {
    const QueueId queue = at->queue;
    std::vector<MessageSeq> seqs;
    for (; at != entries.end() && at->queue == queue; ++at) seqs.push_back(at->seq);
    tell_queue(loop, queue, [seqs = std::move(seqs)](QueueHost& host) {
      for (const MessageSeq seq : seqs) host.core().release_value(seq);
    });
  }
}

// Sends `settled` when the settlements that were passed to the loop `queue_loop` so far are
// durable.
inline void confirm_settlements(Loop& loop, std::uint16_t queue_loop,
                                const PublishedMail& settled) {
  const auto tell = [settled](Loop& home) {
    queues_of(home).dead_letters().when_moved([&home, settled] {
      if (!store_of(home).waits()) return journal_of(home).send_when_durable(settled);
      // Some settlements reach the store only when a dead letter is durable, which was waited for
      // before this.
      store_of(home).when_durable(
          [&home, settled](bool) { journal_of(home).send_when_durable(settled); });
    });
  };
  loop.tell(queue_loop, Task(tell));
}

}  // namespace leveret::server
