#include "server/core/control/routes/event_exchange.h"

#include "config/model/exchange_types.h"
#include "server/core/control/routes/tails.h"
#include "server/core/durability/turn_journal.h"
#include "server/core/events/rabbitmq_events.h"
#include "server/core/queues/publish/unconfirmed_publish.h"
#include "server/runtime/process/log_area.h"

namespace leveret::server {
namespace {

void publish_event_message(Loop& loop, const std::string& vhost_name, const LifecycleEvent& event) {
  const auto vhost = routes_of(loop).find(vhost_name);
  // No alarm can block the causes of events, so on a full disk they would pile up in memory.
  if (vhost == nullptr || store_is_full(loop)) return;
  const std::int64_t wall_ms = loop.wall_ms();
  const std::string& node = routes_of(loop).node();
  std::string headers = rabbitmq_event_headers(event, node, wall_ms, /*truncated=*/false);
  if (!are_deliverable(headers))
    headers = rabbitmq_event_headers(event, node, wall_ms, /*truncated=*/true);
  protocol::BasicProperties properties;
  properties.headers = protocol::FieldTable(headers);
  properties.delivery_mode = 2;
  properties.timestamp = static_cast<std::uint64_t>(wall_ms / 1000);
  for (const std::string& key : rabbitmq_event_keys(event))
    publish_as_broker(loop, *vhost, config::kEventExchange, key, properties, "");
}

}  // namespace

EventExchange::EventExchange(Control& control) : control_(control) {
  // The answer to a bind leaves the control loop after this step.
  control.loop.at(Step::kWrite, [this] { has_audience_ = find_audience(); });
  if (control.vhosts.find(control.event_vhost) != nullptr) return;
  log_of(LogArea::kDefinitions)
      .warn(
          "no events are published, because vhost '{}' does not exist; create it, or change "
          "event_exchange.vhost",
          control.event_vhost);
}

bool EventExchange::find_audience() const {
  Vhost* vhost = control_.vhosts.find(control_.event_vhost);
  const ExchangeRecord* record =
      vhost == nullptr ? nullptr : vhost->find_exchange(config::kEventExchange);
  return record != nullptr &&
         (vhost->routes.source_count(config::kEventExchange) > 0 ||
          record->spec.alternate_exchange ||
          control_.loop.part<Tails>().any_on(vhost->name, config::kEventExchange));
}

void EventExchange::on_event(const LifecycleEvent& event) {
  // One loop publishes all events, which keeps their order.
  control_.loop.send(0, Task([vhost = control_.event_vhost, event](Loop& loop) {
                       publish_event_message(loop, vhost, event);
                     }));
}

}  // namespace leveret::server
