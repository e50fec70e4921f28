#include "server/reload/backlogs.h"

#include <fmt/format.h>

#include "config/model/queue_hold.h"
#include "server/core/control/queues/discarded_queues.h"
#include "server/core/durability/waiting_queue_names.h"
#include "server/core/queues/discards/discarded_format.h"

namespace leveret::server {

std::string overflow_of(const config::QueueSettings& old, const config::QueueSettings& fresh,
                        const Backlog& backlog) {
  if (fresh.overflow != config::Overflow::kDropHead) return "";
  for (const auto& [limit, amount] : {std::pair(config::kLengthLimit, backlog.messages),
                                      std::pair(config::kBytesLimit, backlog.bytes)}) {
    const bool is_lowered = limit.of(fresh) < limit.of(old);
    if (std::cmp_less_equal(amount, limit.of(fresh)) ||
        (!is_lowered && old.overflow == fresh.overflow))
      continue;
    const std::uint64_t excess = amount - static_cast<std::uint64_t>(limit.of(fresh));
    return fmt::format(
        "{} would drop {}", is_lowered ? limit.describe_change(old, fresh) : "overflow drop-head",
        limit.setting == config::kLengthLimit.setting ? count_of_messages(excess)
                                                      : fmt::format("{} bytes", excess));
  }
  return "";
}

Backlogs backlogs_of(const QueueRows& queues) {
  Backlogs all;
  for (const QueueRow& queue : queues) {
    const auto& depth = queue.state.depth;
    Backlog backlog{queue.state.messages() + depth.dead + depth.waiting,
                    queue.state.bytes() + depth.waiting_bytes, depth.consumers};
    if (backlog.messages == 0) continue;
    const config::QueueSettings& settings = queue.listed.settings;
    const bool is_first_oldest =
        !settings.max_priority && !settings.implicit_priorities && !queue.state.selection;
    if (depth.consumers > 0 && queue.state.balance.acknowledged > backlog.messages &&
        is_first_oldest)
      backlog.lag_ms = depth.ready == 0 ? 0 : queue.state.head_age_ms.value_or(INT64_MAX);
    all[{queue.vhost(), queue.name()}] = backlog;
  }
  return all;
}

Backlogs stored_backlogs(const config::StoredDefinitions& stored, RunningStore& store) {
  Backlogs all;
  for (const config::StoredQueue& queue : stored.queues) {
    std::string name = queue.definition.name;
    if (name == kStoredDiscardedQueue) name = kDiscardedQueue;
    if (is_waiting_queue(name)) name.erase(0, waiting_queue_name("").size());
    for (const auto& [messages, bytes] : {store.store().size_of_unclaimed(queue.store_id),
                                          store.streams().size_of_unclaimed(queue.store_id)}) {
      if (messages == 0) continue;
      Backlog& backlog = all[{queue.definition.vhost, name}];
      backlog.messages += messages;
      backlog.bytes += bytes;
    }
  }
  return all;
}

}  // namespace leveret::server
