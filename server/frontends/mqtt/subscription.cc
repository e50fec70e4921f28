#include "server/frontends/mqtt/subscription.h"

#include <algorithm>

#include "exchange/types/mqtt_binding.h"
#include "protocol/limits.h"
#include "protocol/mqtt/topic_keys.h"
#include "protocol/mqtt/topics.h"
#include "server/frontends/mqtt/sessions/session_queue.h"

namespace leveret::server::mqtt {
namespace {

std::string_view without_group(std::string_view filter) {
  const auto shared = wire::split_shared(filter);
  return shared ? shared->filter : filter;
}

wire::SubscriptionOptions stored_options(protocol::FieldTable table) {
  wire::SubscriptionOptions options;
  options.qos =
      static_cast<std::uint8_t>(std::clamp<std::int64_t>(table.integer_or("qos", 1), 0, 2));
  options.no_local = table.get("no-local").boolean().value_or(false);
  options.retain_as_published = table.get("retain-as-published").boolean().value_or(false);
  options.retain_handling = static_cast<wire::RetainHandling>(
      std::clamp<std::int64_t>(table.integer_or("retain-handling", 0), 0, 2));
  options.id = static_cast<std::uint32_t>(
      std::clamp<std::int64_t>(table.integer_or("id", 0), 0, wire::kVarintMax));
  return options;
}

}  // namespace

Subscription Subscription::make(std::string_view filter, const wire::SubscriptionOptions& options,
                                TopicStyle style) {
  std::string scratch;
  return {std::string(filter), std::string(style.to_key(without_group(filter), &scratch)), options};
}

std::optional<Subscription> Subscription::restore(const exchange::Binding& binding,
                                                  const SessionPlace& place) {
  const protocol::FieldTable arguments(binding.arguments);
  // The binding may have been imported from a broker with another value of mqtt.sparkplug.
  const auto read =
      exchange::MqttBinding::read(binding.destination, binding.routing_key, binding.arguments);
  const bool is_routed_by_topic = place.style.is_dotted() && !read.filter.empty();
  std::string text = is_routed_by_topic && read.is_exact
                         ? read.filter
                         : place.style.to_filter(binding.routing_key);
  if (const auto named = arguments.get(exchange::kMqttFilterArgument).string()) text = *named;
  if (!wire::is_valid_filter(text)) return std::nullopt;
  const auto table = arguments.get(exchange::kMqttOptionsArgument).entries();
  Subscription restored = make(text, stored_options(table), place.style);
  const exchange::Binding usual = restored.session_binding(place);
  if (binding.source != usual.source || !restored.fits()) return std::nullopt;
  if (binding != usual) restored.imported = {binding};
  if (is_routed_by_topic && !restored.is_shared()) {
    restored.is_exact = read.is_exact;
    const bool has_sparkplug_key = binding.routing_key.size() != text.size();
    wire::key_of_topic(text, has_sparkplug_key, &restored.levels);
  }
  return restored;
}

bool Subscription::matches_topic(std::string_view topic) const {
  return wire::levels_match(without_group(filter), topic);
}

std::string Subscription::group_name() const {
  return std::string(kGroupPrefix) + filter.substr(filter.find('/') + 1);
}

bool Subscription::fits() const {
  if (!is_shared()) return filter.size() <= protocol::kShortStringMax;
  // Line ends are stripped from the names of queues.
  return group_name().size() <= protocol::kShortStringMax &&
         filter.find_first_of("\r\n") == filter.npos;
}

exchange::Binding Subscription::session_binding(const SessionPlace& place) const {
  protocol::FieldTableBuilder table;
  if (options.id != 0) table.int32("id", static_cast<std::int32_t>(options.id));
  if (options.no_local) table.boolean("no-local", true);
  table.int32("qos", options.qos);
  if (options.retain_as_published) table.boolean("retain-as-published", true);
  if (options.retain_handling != wire::RetainHandling::kAlways)
    table.int32("retain-handling", static_cast<std::int32_t>(options.retain_handling));
  exchange::Binding binding;
  binding.source = is_shared() ? group_name() : std::string(place.exchange);
  binding.destination = session_queue_name(place.client_id);
  binding.routing_key = place.style.to_binding_key(without_group(filter));
  // The order is that of exchange::sort_arguments().
  protocol::FieldTableBuilder arguments;
  if (is_shared() || (place.style.is_dotted() && filter.find_first_of(".*") != filter.npos))
    arguments.string(exchange::kMqttFilterArgument, filter);
  binding.arguments = arguments.table(exchange::kMqttOptionsArgument, table.bytes()).take();
  return binding;
}

std::vector<exchange::Binding> Subscription::stored_bindings(const SessionPlace& place) const {
  if (imported.empty()) return {session_binding(place)};
  return imported;
}

exchange::Binding Subscription::group_binding(const SessionPlace& place) const {
  return {.source = std::string(place.exchange),
          .destination = group_name(),
          .routing_key = place.style.to_binding_key(without_group(filter))};
}

ErrorResult Subscription::check_filter(const AccessCheck& access, const SessionPlace& place) const {
  if (auto refusal = access.bind_from(place.exchange)) return refusal;
  return access.bind_topic(place.exchange, place.style.to_binding_key(without_group(filter)));
}

}  // namespace leveret::server::mqtt
