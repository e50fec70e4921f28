#include "server/core/control/queues/discarded_queues.h"

#include <cstdint>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "server/core/control/queues/queue_deletion.h"
#include "server/core/control/queues/queues.h"
#include "server/core/queues/discards/discard_bound.h"
#include "server/core/queues/discards/discarded_format.h"
#include "server/core/queues/publish/stored_keys.h"
#include "server/runtime/process/log_area.h"

namespace leveret::server {
namespace {

static_assert(kStoredDiscardedQueue.starts_with(kKeyQueuePrefix));

// `store_id`: 0 for a new queue.
void put_discarded_queue(Control& control, Vhost& vhost, std::uint64_t store_id) {
  QueueDeclaration wanted;
  wanted.vhost = vhost.name;
  wanted.name = kDiscardedQueue;
  wanted.loop = home_of_discarded(control.loop.loops());
  wanted.durable = true;
  config::QueueSettings settings;
  settings.holds_discards = true;
  QueueRecord record;
  record.from_arguments = std::move(settings);
  record.store_id = store_id;
  put_queue(control, vhost, wanted, std::move(record));
}

void review_discarded_queue_later(Control& control, const std::string& vhost) {
  constexpr MonotonicMs kCreateAgainMs = 5000;
  control.loop.call_at(control.loop.now() + kCreateAgainMs, [&control, vhost](Loop&) {
    if (Vhost* same = control.vhosts.find(vhost)) review_discarded_queue(control, *same);
  });
}

}  // namespace

void review_discarded_queue(Control& control, Vhost& vhost) {
  if (vhost.leaving) return;
  const std::string name(kDiscardedQueue);
  const QueueRecord* record = vhost.find_queue(name);
  if (!control.policies.keeps_discards()) {
    if (record == nullptr || !record->from_arguments->holds_discards || record->deleting) return;
    DeleteQueue wanted{vhost.name, name, {}};
    wanted.if_unused = wanted.if_empty = wanted.by_administrator = true;
    delete_queue(control, wanted, [](Loop&, const QueueDeleted&) {});
  } else if (record == nullptr) {
    put_discarded_queue(control, vhost, 0);
    control.turn.wait([](Loop&) {},
                      [&control, in = vhost.name](const protocol::AmqpError&) {
                        review_discarded_queue_later(control, in);
                      });
  } else if (!record->from_arguments->holds_discards) {
    log_of(LogArea::kDefinitions)
        .warn(
            "vhost '{}' keeps no discarded messages, because a user's queue is named '{}'; move "
            "its messages elsewhere and delete it",
            vhost.name, name);
  }
}

void forget_unused_discarded_queues(Control& control, const config::Definitions& file,
                                    queue::store::Store& store, config::StoredDefinitions* stored) {
  std::set<std::string> removed;
  for (const auto& [vhost, origin] : stored->vhosts) {
    if (origin == config::Origin::kConfiguration) removed.insert(vhost.name);
  }
  for (const config::VhostDefinition& vhost : file.vhosts) removed.erase(vhost.name);
  if (removed.empty()) return;
  const auto with_messages = store.unclaimed();
  std::erase_if(stored->queues, [&](const config::StoredQueue& it) {
    if (it.definition.name != kStoredDiscardedQueue || !removed.contains(it.definition.vhost) ||
        with_messages.contains(it.store_id))
      return false;
    control.turn.record_always(
        config::removal(config::put_queue(it.definition, it.store_id, it.origin, it.flags)));
    return true;
  });
}

bool load_discarded_queue(Control& control, Vhost& vhost, const config::StoredQueue& stored) {
  if (stored.definition.name != kStoredDiscardedQueue) return false;
  put_discarded_queue(control, vhost, stored.store_id);
  return true;
}

protocol::AmqpError discarded_queue_error(std::string_view vhost) {
  return make_error(protocol::ReplyCode::kAccessRefused,
                    "queue '" + std::string(kDiscardedQueue) + "' in vhost '" + std::string(vhost) +
                        "' holds discarded messages; it can only be read, purged or deleted, and "
                        "only by an administrator");
}

}  // namespace leveret::server
