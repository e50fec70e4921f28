#include "exchange/route_tables.h"

#include <algorithm>

#include "exchange/delayed.h"

namespace leveret::exchange {

Exchange::Exchange(const ExchangeSpec& spec)
    : info{spec.type, spec.internal, routing_type(spec) == ExchangeType::kRoutingSlip},
      matcher(make_matcher(spec)),
      delay_queue(spec.delay_queue),
      history(spec.history) {
  set_alternate(spec.alternate_exchange);
}

Exchange::Exchange(const Exchange& other)
    : RefCounted(other),
      info(other.info),
      alternate(other.alternate),
      matcher(other.matcher->clone()),
      delay_queue(other.delay_queue),
      history(other.history) {}

void Exchange::set_alternate(const std::optional<std::string>& name) {
  alternate = SharedString(name.value_or(std::string()));
}

const Exchange* RouteTables::find_exchange(std::string_view name) const {
  const ExchangeSlot* slot = exchange_slots.find(name);
  return slot == nullptr ? nullptr : exchanges.find(*slot)->get();
}

bool RouteTables::is_control_queue(const QueueId& id) const {
  return control_queues && std::binary_search(control_queues->begin(), control_queues->end(), id);
}

bool RouteTables::any_stores_all(const std::vector<QueueId>& ids) const {
  return !storing_queues.empty() && std::any_of(ids.begin(), ids.end(), [this](const QueueId& id) {
    return storing_queues.find(id) != nullptr;
  });
}

}  // namespace leveret::exchange
