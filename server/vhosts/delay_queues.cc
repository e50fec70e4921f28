#include <algorithm>
#include <spdlog/spdlog.h>
#include <utility>

#include "config/refusals.h"
#include "exchange/delayed.h"
#include "server/queues/delayed_message.h"
#include "server/vhosts/control.h"

// The queues in which x-delayed-message exchanges keep messages until they are due. Each exchange
// has one; it comes and goes with the exchange, and is stored if that is. No route leads to it, no
// policy touches it, and nobody can consume from it or delete it.
namespace leveret::server {
namespace {

constexpr std::uint8_t kPriorityMax = 255;

}  // namespace

config::QueueSettings Control::delay_settings(const std::string& exchange) {
  config::QueueSettings settings;
  settings.delays = true;
  settings.max_priority = kPriorityMax;
  settings.dead_letter_exchange = exchange;
  return settings;
}

std::size_t Control::queue_count(const Vhost& vhost) {
  const auto delays = [](const auto& exchange) {
    return exchange.second.spec.delay_queue.has_value();
  };
  return vhost.queues.size() - static_cast<std::size_t>(std::count_if(
                                   vhost.exchanges.begin(), vhost.exchanges.end(), delays));
}

QueueId Control::put_delay_queue(Vhost& vhost, const ExchangeRecord& exchange) {
  const std::string name = delay_queue_name(exchange.spec.name);
  const auto at = vhost.queues.find(name);
  if (at != vhost.queues.end()) return at->second.id;
  QueueDeclaration wanted;
  wanted.vhost = vhost.name;
  wanted.name = name;
  wanted.loop = take_home();
  wanted.durable = is_stored(exchange);
  wanted.origin = exchange.origin;
  QueueRecord record;
  record.from_arguments = delay_settings(exchange.spec.name);
  put_queue(vhost, wanted, std::move(record));
  return vhost.queues[name].id;
}

bool Control::load_delay_queue(const config::StoredQueue& stored) {
  const std::string& name = stored.definition.name;
  if (!name.starts_with(kDelayQueuePrefix)) return false;
  Vhost& vhost = require_vhost(stored.definition.vhost);
  const std::string exchange = name.substr(kDelayQueuePrefix.size());
  QueueDeclaration wanted;
  wanted.vhost = vhost.name;
  wanted.name = name;
  wanted.loop = take_home();
  wanted.durable = true;
  wanted.origin = stored.origin;
  QueueRecord record;
  record.from_arguments = delay_settings(exchange);
  record.store_id = stored.store_id;
  put_queue(vhost, wanted, std::move(record));
  const auto owner = vhost.exchanges.find(exchange);
  if (owner == vhost.exchanges.end()) {
    spdlog::error(
        "the exchange '{}' in vhost '{}', whose delayed messages are stored, is not; "
        "they are kept until it is declared again",
        exchange, vhost.name);
    return true;
  }
  owner->second.spec.delay_queue = vhost.queues[name].id;
  vhost.routes.put_exchange(owner->second.spec);
  return true;
}

// After load_queues(): those that an exchange still lacks.
void Control::complete_delay_queues() {
  for (auto& [vhost_name, vhost] : vhosts_) {
    for (auto& [name, exchange] : vhost->exchanges) {
      if (exchange.spec.type != exchange::ExchangeType::kDelayedMessage ||
          exchange.spec.delay_queue) {
        continue;
      }
      const bool was_recording = std::exchange(recording_, true);
      exchange.spec.delay_queue = put_delay_queue(*vhost, exchange);
      recording_ = was_recording;
      vhost->routes.put_exchange(exchange.spec);
      changed(*vhost);
    }
  }
}

bool Control::waits_for_delay_queue(Vhost& vhost, const std::string& exchange,
                                    const std::function<void()>& again) {
  const auto at = vhost.queues.find(delay_queue_name(exchange));
  if (at == vhost.queues.end()) return false;
  if (at->second.deleting) {
    at->second.after_delete.push_back(again);
    return true;
  }
  if (!at->second.leaving) return false;
  // Its deletion begins then; see drop_delay_queue().
  when_installed([again](Loop& loop) { send_to_control(loop, [again](Control&) { again(); }); });
  return true;
}

void Control::drop_delay_queue(Vhost& vhost, const ExchangeRecord& exchange) {
  if (!exchange.spec.delay_queue) return;
  const auto queue = vhost.queues.find(delay_queue_name(exchange.spec.name));
  if (queue != vhost.queues.end()) queue->second.leaving = true;
  // Not before the exchange is gone for good; it may still come back.
  wait(
      [vhost_name = vhost.name, name = delay_queue_name(exchange.spec.name),
       id = *exchange.spec.delay_queue](Loop& loop) {
        send_to_control(loop, [vhost_name, name, id](Control& control) {
          Vhost* here = control.find_vhost(vhost_name);
          if (here == nullptr) return;
          const auto at = here->queues.find(name);
          if (at == here->queues.end() || at->second.id != id) return;
          control.start_delete(*here, name, false, false, [](Loop&, const QueueDeleted&) {});
        });
      },
      [](const protocol::AmqpError&) {});
}

}  // namespace leveret::server
