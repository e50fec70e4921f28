#include "server/core/control/queues/delay_queues.h"

#include <cstdint>
#include <utility>

#include "server/core/control/queues/queue_deletion.h"
#include "server/core/control/queues/queues.h"
#include "server/core/queues/publish/delayed_message.h"
#include "server/runtime/process/log_area.h"

namespace leveret::server {
namespace {

constexpr std::uint8_t kPriorityMax = 255;

config::QueueSettings delay_settings(const std::string& exchange) {
  config::QueueSettings settings;
  settings.delays = true;
  settings.max_priority = kPriorityMax;
  settings.dead_letter_exchange = exchange;
  return settings;
}

}  // namespace

QueueId put_delay_queue(Control& control, Vhost& vhost, const ExchangeRecord& exchange) {
  const std::string name = delay_queue_name(exchange.spec.name);
  const auto at = vhost.queues.find(name);
  if (at != vhost.queues.end()) return at->second.id;
  QueueDeclaration wanted;
  wanted.vhost = vhost.name;
  wanted.name = name;
  wanted.loop = control.homes.take_home();
  wanted.durable = exchange.durable;
  wanted.origin = exchange.origin;
  QueueRecord record;
  record.from_arguments = delay_settings(exchange.spec.name);
  if (exchange.has_row) record.store_id = control.turn.take_store_id();
  put_queue(control, vhost, wanted, std::move(record));
  return vhost.queues[name].id;
}

bool load_delay_queue(Control& control, Vhost& vhost, const config::StoredQueue& stored) {
  const std::string& name = stored.definition.name;
  if (!name.starts_with(kDelayQueuePrefix)) return false;
  const std::string exchange = name.substr(kDelayQueuePrefix.size());
  QueueDeclaration wanted;
  wanted.vhost = vhost.name;
  wanted.name = name;
  wanted.loop = control.homes.take_home();
  wanted.durable = stored.definition.durable;
  wanted.origin = stored.origin;
  QueueRecord record;
  record.from_arguments = delay_settings(exchange);
  record.store_id = stored.store_id;
  put_queue(control, vhost, wanted, std::move(record));
  const auto owner = vhost.exchanges.find(exchange);
  if (owner == vhost.exchanges.end()) {
    log_of(LogArea::kDefinitions)
        .error(
            "the definition of exchange '{}' in vhost '{}' is missing; its delayed messages are "
            "kept until it is declared again",
            exchange, vhost.name);
    return true;
  }
  owner->second.spec.delay_queue = vhost.queues[name].id;
  vhost.routes.put_exchange(owner->second.spec);
  return true;
}

void complete_delay_queues(Control& control) {
  for (const auto& [vhost_name, vhost] : control.vhosts.all()) {
    for (auto& [name, exchange] : vhost->exchanges) {
      if (exchange.spec.type != exchange::ExchangeType::kDelayedMessage ||
          exchange.spec.delay_queue) {
        continue;
      }
      const Turn::Recording recording(control.turn, true);
      exchange.spec.delay_queue = put_delay_queue(control, *vhost, exchange);
      vhost->routes.put_exchange(exchange.spec);
      control.turn.changed(*vhost);
    }
  }
}

bool waits_for_delay_queue(Control& control, Vhost& vhost, const std::string& exchange,
                           const std::function<void()>& again) {
  const auto at = vhost.queues.find(delay_queue_name(exchange));
  if (at == vhost.queues.end()) return false;
  if (at->second.deleting) {
    at->second.after_delete.push_back(again);
    return true;
  }
  if (!at->second.leaving) return false;
  // The queue's deletion begins once this turn is installed; see drop_delay_queue().
  control.turn.when_installed(
      [again](Loop& loop) { send_to_control(loop, [again](Control&) { again(); }); });
  return true;
}

void drop_delay_queue(Control& control, Vhost& vhost, const ExchangeRecord& exchange) {
  if (!exchange.spec.delay_queue) return;
  const auto queue = vhost.queues.find(delay_queue_name(exchange.spec.name));
  if (queue != vhost.queues.end()) queue->second.leaving = true;
  // The queue goes only when the exchange is gone for good, since that may still come back.
  const auto drop = [&control, vhost_name = vhost.name, name = delay_queue_name(exchange.spec.name),
                     id = *exchange.spec.delay_queue] {
    Vhost* same = control.vhosts.find(vhost_name);
    if (same == nullptr || same->find_queue(name, id) == nullptr) return;
    delete_queues(control, *same, {name}, [](const ErrorResult&) {});
  };
  control.turn.wait_here(drop, [](const protocol::AmqpError&) {});
}

}  // namespace leveret::server
