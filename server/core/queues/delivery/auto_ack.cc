#include "server/core/queues/delivery/auto_ack.h"

#include <map>
#include <utility>

#include "server/core/durability/turn_journal.h"
#include "server/core/queues/delivery/delivery_count.h"
#include "server/core/queues/discards/discards.h"
#include "server/core/queues/effects_lease.h"
#include "server/core/queues/home_queues.h"
#include "server/core/queues/publish/loop_routes.h"

namespace leveret::server {
namespace {

void take_back_unsent(Loop& home, QueueHost& host, std::vector<queue::Entry> entries) {
  if (host.counts_deliveries()) {
    for (queue::Entry& entry : entries)
      entry.message = without_delivery_count(entry.message, entry.delivery_count);
  }
  store_of(home).close_settles();
  EffectsLease effects(home);
  const std::uint64_t stored = host.core().take_back(entries, home.now(), effects.get());
  host.statistics().count_persistent(static_cast<std::int64_t>(stored));
  host.execute(*effects);
  queues_of(home).mark_dirty(host);
}

void discard_without_queue(Loop& home, const QueueId& id, const std::vector<queue::Entry>& entries,
                           const std::string& blamed_vhost) {
  if (const auto vhost = blamed_vhost.empty() ? nullptr : routes_of(home).find(blamed_vhost)) {
    return discard(*vhost, "",
                   {.count = entries.size(), .because = kForcedOutUnsent, .can_be_kept = false});
  }
  for (const queue::Entry& entry : entries)
    queues_of(home).discard_for_deleted_queue(id, entry.message);
}

}  // namespace

void give_back(Loop& loop, std::vector<AutoAcked> unsent, const std::string& blamed_vhost) {
  std::map<QueueId, std::vector<queue::Entry>> by_queue;
  for (AutoAcked& delivery : unsent) {
    // A stream still has the message.
    if ((delivery.entry.seq.value & queue::kStreamSeq) == 0)
      by_queue[delivery.queue].push_back(std::move(delivery.entry));
  }
  for (auto& [queue, of_queue] : by_queue) {
    loop.send(queue.loop,
              Task([id = queue, entries = std::move(of_queue), blamed_vhost](Loop& home) mutable {
                QueueHost* host = queues_of(home).find(id);
                if (host == nullptr) return discard_without_queue(home, id, entries, blamed_vhost);
                take_back_unsent(home, *host, std::move(entries));
              }));
  }
}

}  // namespace leveret::server
