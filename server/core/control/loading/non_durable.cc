#include "server/core/control/loading/non_durable.h"

#include <set>
#include <utility>
#include <vector>

#include "server/core/control/loading/rows.h"
#include "server/core/control/queues/queue_deletion.h"
#include "server/core/control/routes/exchanges.h"
#include "server/core/durability/waiting_queue_names.h"
#include "server/core/queues/home_queues.h"
#include "server/core/queues/publish/delayed_message.h"
#include "server/runtime/process/log_area.h"

namespace leveret::server {
namespace {

// Client libraries reconnect within a few seconds.
constexpr MonotonicMs kAutoDeleteGraceMs = 30'000;

using NamesInVhosts = std::set<std::pair<std::string, std::string>>;

config::Change wrapped_row(const config::Stored<config::ExchangeDefinition>& exchange) {
  return config::as_non_durable(config::put_exchange(exchange.definition, exchange.origin));
}

config::Change wrapped_row(const config::StoredQueue& queue) {
  return config::as_non_durable(config::put_queue(queue.definition, queue.store_id, queue.origin));
}

// Takes out the objects for whose definition is_stale() is true, and adds their removals.
template <typename Objects, typename IsStale>
void drop_stale_objects(Objects* objects, std::vector<config::Change>* removals, IsStale is_stale) {
  std::erase_if(*objects, [&](const auto& object) {
    if (!is_stale(object.stored.definition)) return false;
    removals->push_back(config::removal(wrapped_row(object.stored)));
    return true;
  });
}

// A leader of an earlier release does not see these rows. It may have deleted their vhost, or have
// given their name to a durable object.
template <typename Objects, typename Durable>
void drop_displaced_objects(Objects* objects, std::vector<config::Change>* removals,
                            const Durable& durable, const std::set<std::string>& vhosts) {
  if (objects->empty()) return;
  NamesInVhosts taken;
  for (const auto& other : durable) taken.emplace(other.definition.vhost, other.definition.name);
  drop_stale_objects(objects, removals, [&](const auto& it) {
    return !vhosts.contains(it.vhost) || taken.contains({it.vhost, it.name});
  });
}

// A delay queue or a waiting queue is deleted after its owner. One that is left must not come to
// serve a durable owner of the same name.
void drop_ownerless_queues(config::NonDurableRows* rows, std::vector<config::Change>* removals) {
  NamesInVhosts owned;
  for (const auto& [owner, was_used] : rows->exchanges)
    owned.emplace(owner.definition.vhost, delay_queue_name(owner.definition.name));
  for (const auto& [owner, was_used] : rows->queues)
    owned.emplace(owner.definition.vhost, waiting_queue_name(owner.definition.name));
  drop_stale_objects(&rows->queues, removals, [&owned](const config::QueueDefinition& it) {
    return (it.name.starts_with(kDelayQueuePrefix) || is_waiting_queue(it.name)) &&
           !owned.contains({it.vhost, it.name});
  });
}

void delete_abandoned_exchange(Control& control, const config::ExchangeDefinition& exchange) {
  Vhost* vhost = control.vhosts.find(exchange.vhost);
  const ExchangeRecord* record = vhost == nullptr ? nullptr : vhost->find_exchange(exchange.name);
  if (record == nullptr || !record->was_used || control.loop.loops().stopping()) return;
  delete_exchange(control, exchange.vhost, exchange.name, /*if_unused=*/true,
                  [](Loop&, const ErrorResult&) {});
}

}  // namespace

config::NonDurableRows adopt_non_durable(config::MetadataDatabase& database, bool in_cluster,
                                         config::StoredDefinitions* stored) {
  config::NonDurableRows rows = config::take_non_durable_rows(stored);
  std::set<std::string> vhosts;  // in which objects are restored
  if (in_cluster) {
    for (const auto& vhost : stored->vhosts) vhosts.insert(vhost.definition.name);
  }
  std::vector<config::Change> removals;
  drop_displaced_objects(&rows.exchanges, &removals, stored->exchanges, vhosts);
  drop_displaced_objects(&rows.queues, &removals, stored->queues, vhosts);
  drop_ownerless_queues(&rows, &removals);
  if (!removals.empty()) {
    database.commit(removals);
    log_of(LogArea::kDefinitions)
        .info("{} non-durable exchanges and queues are not restored, because {}", removals.size(),
              in_cluster ? "they were replaced or deleted" : "only a cluster keeps them");
  }
  for (const auto& exchange : rows.exchanges) stored->exchanges.push_back(exchange.stored);
  for (const auto& queue : rows.queues) {
    stored->queues.push_back(queue.stored);
    // A repair of the database may have lost its counter.
    database.avoid_store_ids(queue.stored.store_id);
  }
  return rows;
}

void schedule_auto_deletes(Control& control, const config::NonDurableRows& rows) {
  const MonotonicMs due = control.loop.clock().now_ms() + kAutoDeleteGraceMs;
  for (const auto& row : rows.exchanges) {
    const config::ExchangeDefinition& exchange = row.stored.definition;
    ExchangeRecord* record = control.vhosts.find(exchange.vhost)->find_exchange(exchange.name);
    if (!row.was_used || record == nullptr) continue;
    record->was_used = true;
    control.loop.call_at(
        due, [&control, exchange](Loop&) { delete_abandoned_exchange(control, exchange); });
  }
  for (const auto& row : rows.queues) {
    const config::QueueDefinition& queue = row.stored.definition;
    QueueRecord* record = control.vhosts.find(queue.vhost)->find_queue(queue.name);
    if (!row.was_used || record == nullptr) continue;
    record->was_used = true;
    control.loop.call_at(due, [&control, queue, id = record->id](Loop&) {
      tell_queue(control.loop, id, [](QueueHost& host) {
        if (host.counts().consumers == 0)
          host.blame_broker("no consumer returned to this auto-delete queue after a leader change");
      });
      delete_idle_queue(control, queue.vhost, queue.name, id, /*expired=*/false);
    });
  }
}

// The objects of the configuration file are left out, because each start creates them again.

void note_queue_used(Control& control, const std::string& vhost_name, const std::string& name,
                     const QueueId& id) {
  Vhost* vhost = control.vhosts.find(vhost_name);
  QueueRecord* record = vhost == nullptr ? nullptr : vhost->find_queue(name, id);
  if (record == nullptr || record->was_used || record->origin != config::Origin::kClient) return;
  if (record->deleting) {
    record->after_delete.emplace_back(
        [&control, vhost_name, name, id] { note_queue_used(control, vhost_name, name, id); });
    return;
  }
  record->was_used = true;
  control.turn.record(put_change(*vhost, name, *record));
}

void note_exchange_used(Control& control, Vhost& vhost, const std::string& name) {
  ExchangeRecord* record = vhost.find_exchange(name);
  if (record == nullptr || !record->has_row || !record->auto_delete || record->was_used ||
      record->origin != config::Origin::kClient)
    return;
  record->was_used = true;
  control.turn.record(put_change(vhost, *record));
}

}  // namespace leveret::server
