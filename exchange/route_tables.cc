#include "exchange/route_tables.h"

#include <algorithm>

#include "exchange/content/binding_rules.h"
#include "exchange/types/delayed.h"

namespace leveret::exchange {
namespace {

// Rules, hop limits and deduplication drop messages on purpose. A history keeps them for later
// bindings, and MQTT clients publish whether or not anybody has subscribed.
bool is_filter_type(ExchangeType type) {
  return type == ExchangeType::kRouter || type == ExchangeType::kMessageDeduplication ||
         type == ExchangeType::kRecentHistory || type == ExchangeType::kMqttTopic ||
         type == ExchangeType::kFederationUpstream;
}

}  // namespace

Exchange::Exchange(const ExchangeSpec& spec)
    : info{spec.type, spec.internal, routing_type(spec) == ExchangeType::kRoutingSlip},
      matcher(make_matcher(spec)),
      delay_queue(spec.delay_queue),
      history(spec.history),
      name(spec.name),
      is_filter(is_filter_type(routing_type(spec))),
      routes_as(routing_type(spec)),
      expected_discards(spec.expected_discards) {
  set_reading(spec.router);
  set_alternate(spec.alternate_exchange);
}

Exchange::Exchange(const Exchange& other)
    : RefCounted(other),
      info(other.info),
      alternate(other.alternate),
      matcher(other.matcher->clone()),
      rules(other.rules ? std::make_unique<BindingRules>(*other.rules) : nullptr),
      delay_queue(other.delay_queue),
      history(other.history),
      name(other.name),
      is_filter(other.is_filter),
      routes_as(other.routes_as),
      decompresses(other.decompresses),
      body_bytes_max(other.body_bytes_max),
      wants_sample(other.wants_sample.load()),
      expected_discards(other.expected_discards),
      queue_bindings(other.queue_bindings),
      exchange_bindings(other.exchange_bindings) {}

Exchange::~Exchange() = default;

void Exchange::set_reading(const config::RouterSettings& settings) {
  decompresses = settings.decompresses;
  body_bytes_max = static_cast<std::uint32_t>(settings.body_bytes_max);
  if (rules) rules->set_reading(settings);
}

void Exchange::add_binding(const BoundKey& binding, bool has_extra_rule) {
  if (has_extra_rule || routes_as == ExchangeType::kRouter) wants_sample = true;
  if (!has_extra_rule) return matcher->add(binding);
  if (!rules) {
    rules = std::make_unique<BindingRules>(
        ExchangeSpec{.name = std::string(name.view()),
                     .type = routes_as,
                     .router = {.body_bytes_max = body_bytes_max, .decompresses = decompresses}});
  }
  rules->add(binding);
}

void Exchange::remove_binding(const BoundKey& binding, bool has_extra_rule) {
  if (!has_extra_rule) return matcher->remove(binding);
  rules->remove(binding);
  if (rules->empty()) rules.reset();
}

void Exchange::set_alternate(const std::optional<std::string>& exchange) {
  alternate = SharedString(exchange.value_or(std::string()));
}

const Exchange* RouteTables::find_exchange(std::string_view name) const {
  const ExchangeSlot* slot = exchange_slots.find(name);
  return slot == nullptr ? nullptr : exchanges.find(*slot)->get();
}

bool RouteTables::is_control_queue(const QueueId& id) const {
  return control_queues && std::binary_search(control_queues->begin(), control_queues->end(), id);
}

bool RouteTables::are_all_leaving(const std::vector<QueueId>& ids) const {
  return !leaving_queues.empty() && !ids.empty() &&
         std::ranges::all_of(
             ids, [this](const QueueId& id) { return leaving_queues.find(id) != nullptr; });
}

bool RouteTables::any_stores_all(const std::vector<QueueId>& ids) const {
  return !storing_queues.empty() && std::any_of(ids.begin(), ids.end(), [this](const QueueId& id) {
    return storing_queues.find(id) != nullptr;
  });
}

}  // namespace leveret::exchange
