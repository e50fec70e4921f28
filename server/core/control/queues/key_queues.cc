#include "server/core/control/queues/key_queues.h"

#include <cstdint>
#include <optional>
#include <utility>

#include "config/model/exchange_rules.h"
#include "exchange/types/deduplication_cache.h"
#include "server/core/control/loading/rows.h"
#include "server/core/control/queues/queue_deletion.h"
#include "server/core/control/queues/queues.h"
#include "server/core/queues/publish/stored_keys.h"

namespace leveret::server {
namespace {

bool wants_key_queue(const ExchangeRecord& exchange) {
  if (!exchange.durable || !is_stored(exchange)) return false;
  const config::EffectiveKey* key = exchange.policy.find(config::kCachePersistenceKey);
  if (key == nullptr || key->policy == nullptr)
    return config::asks_for_disk_cache(protocol::FieldTable(exchange.spec.arguments));
  return protocol::FieldTable(key->policy->definition).get(key->name).string() == "disk";
}

// `store_id`: 0 for a new queue.
void put_key_queue(Control& control, Vhost& vhost, const ExchangeRecord& exchange,
                   std::uint64_t store_id) {
  QueueDeclaration wanted;
  wanted.vhost = vhost.name;
  wanted.name = key_queue_name(exchange.spec.name);
  wanted.loop = control.homes.take_home();
  wanted.durable = true;
  wanted.origin = exchange.origin;
  QueueRecord record;
  record.from_arguments = key_queue_settings(*exchange.spec.cache);
  record.store_id = store_id;
  put_queue(control, vhost, wanted, std::move(record));
  exchange.spec.cache->set_key_queue(vhost.queues.at(wanted.name).id);
  control.turn.record_undo([cache = exchange.spec.cache] { cache->set_key_queue(std::nullopt); });
}

}  // namespace

void review_key_queue(Control& control, Vhost& vhost, const ExchangeRecord& exchange) {
  if (!exchange.spec.cache || vhost.leaving) return;
  const bool wanted = wants_key_queue(exchange);
  if (wanted == exchange.spec.cache->key_queue().has_value()) return;
  if (!wanted) {
    drop_key_queue(control, vhost, exchange);
    return exchange.spec.cache->set_key_queue(std::nullopt);
  }
  const auto again = [&control, vhost_name = vhost.name,
                      name = exchange.spec.name](const ErrorResult& error) {
    Vhost* same = error ? nullptr : control.vhosts.find(vhost_name);
    const ExchangeRecord* record = same == nullptr ? nullptr : same->find_exchange(name);
    if (record != nullptr) review_key_queue(control, *same, *record);
  };
  if (!waits_for_key_queue(control, vhost, exchange.spec.name, again))
    put_key_queue(control, vhost, exchange, 0);
}

void drop_key_queue(Control& control, Vhost& vhost, const ExchangeRecord& exchange) {
  const auto id = exchange.spec.cache ? exchange.spec.cache->key_queue() : std::nullopt;
  const std::string name = key_queue_name(exchange.spec.name);
  QueueRecord* queue = id ? vhost.find_queue(name, *id) : nullptr;
  if (queue == nullptr) return;
  queue->leaving = true;
  // If the database refuses this turn, the exchange comes back and needs its keys.
  const auto finish = [&control, vhost_name = vhost.name, name, id = *id](bool stored) {
    Vhost* same = control.vhosts.find(vhost_name);
    QueueRecord* record = same == nullptr ? nullptr : same->find_queue(name, id);
    if (record == nullptr) return;
    record->leaving = stored;
    if (stored) delete_queues(control, *same, {name}, [](const ErrorResult&) {});
  };
  control.turn.wait_here([finish] { finish(true); },
                         [finish](const protocol::AmqpError&) { finish(false); });
}

bool waits_for_key_queue(Control& control, Vhost& vhost, const std::string& exchange,
                         const std::function<void(const ErrorResult&)>& then) {
  const std::string name = key_queue_name(exchange);
  QueueRecord* queue = vhost.find_queue(name);
  if (queue == nullptr) return false;
  const auto go_on = [then] { then(std::nullopt); };
  if (queue->deleting) {
    queue->after_delete.emplace_back(go_on);
  } else if (queue->leaving) {
    // Its deletion begins once this turn is installed; see drop_key_queue().
    control.turn.when_installed(
        [go_on](Loop& loop) { send_to_control(loop, [go_on](Control&) { go_on(); }); });
  } else {
    // An earlier deletion has failed. Its keys must not drop the messages of a new exchange.
    delete_queues(control, vhost, {name}, then);
  }
  return true;
}

bool load_key_queue(Control& control, Vhost& vhost, const config::StoredQueue& stored) {
  const std::string& name = stored.definition.name;
  if (!is_key_queue(name)) return false;
  // Policies are not in force yet. review_key_queue() decides later whether the queue stays.
  const ExchangeRecord* owner = vhost.find_exchange(name.substr(kKeyQueuePrefix.size()));
  if (owner != nullptr && owner->spec.cache) {
    put_key_queue(control, vhost, *owner, stored.store_id);
    return true;
  }
  // The broker stopped between the deletions of the exchange and of this queue.
  QueueRecord orphan;
  orphan.durable = true;
  orphan.store_id = stored.store_id;
  control.turn.record_always(config::removal(put_change(vhost, name, orphan)));
  return true;
}

void restore_key_queues(Control& control, queue::store::Store& store) {
  for (const auto& [vhost_name, vhost] : control.vhosts.all()) {
    for (const auto& [name, exchange] : vhost->exchanges) {
      if (!exchange.spec.cache || !exchange.spec.cache->key_queue()) continue;
      if (const QueueRecord* queue = vhost->find_queue(key_queue_name(name))) {
        restore_keys(store, queue->store_id, control.loop.clock().now_ms(),
                     exchange.spec.cache.get());
      }
    }
  }
}

}  // namespace leveret::server
