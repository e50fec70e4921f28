#include "server/frontends/mqtt/sessions/topic_settings.h"

#include <algorithm>
#include <optional>
#include <string>

#include "config/listener_kinds.h"
#include "exchange/types/mqtt_binding.h"
#include "protocol/mqtt/topic_keys.h"
#include "server/core/control/routes/bindings.h"
#include "server/frontends/mqtt/sessions/names.h"

namespace leveret::server::mqtt {

namespace {

void switch_binding_key(Control& control, Vhost& vhost, const exchange::Binding& old,
                        bool sparkplug) {
  const std::string key = protocol::mqtt::switched_key(old.routing_key, sparkplug);
  if (key.empty() || old.to_exchange || vhost.file_bindings.contains(old)) return;
  // A filter such as "spBv1/0/#" has the same key with both settings.
  const auto read = exchange::MqttBinding::read(old.destination, old.routing_key, old.arguments);
  if (read.filter.empty() || (read.is_exact && !protocol::mqtt::is_key_of(key, read.filter)))
    return;
  add_binding(control, vhost,
              {old.source, old.destination, /*to_exchange=*/false, key, old.arguments},
              config::Origin::kClient);
  remove_bindings(control, vhost, {old}, /*may_auto_delete=*/false);
}

}  // namespace

bool load_literal_dots(Control& control, const config::StoredDefinitions& stored,
                       const config::Settings& settings, bool has_retained_messages) {
  constexpr const char* kName = "mqtt-literal-dots";
  if (const std::optional<bool> value = stored_switch(stored, kName)) return *value;
  const auto is_of_mqtt = [](const config::StoredQueue& queue) {
    return is_subscriber_queue(queue.definition.name);
  };
  // Clean sessions leave nothing in the data, so a listener counts as well.
  const bool is_new = stored.vhosts.empty();
  const bool has_served =
      !is_new && (has_retained_messages || std::ranges::any_of(stored.queues, is_of_mqtt) ||
                  config::has_other_listener(settings, config::ListenerProtocol::kMqtt));
  if (is_new || !is_data_disk_full(settings)) control.turn.record(switch_noted(kName, !has_served));
  return !has_served;
}

void follow_sparkplug(Control& control, const config::StoredDefinitions& stored,
                      const config::MqttSettings& settings) {
  constexpr const char* kName = "mqtt-sparkplug";
  // A plain restart must not give a binding a key that its user was never allowed to read.
  if (stored_switch(stored, kName).value_or(false) == settings.sparkplug) return;
  control.turn.record(switch_noted(kName, settings.sparkplug));
  for (const auto& [name, vhost] : control.vhosts.all()) {
    const ExchangeRecord* source = vhost->find_exchange(settings.exchange);
    if (source == nullptr || source->spec.type != exchange::ExchangeType::kTopic) continue;
    for (const exchange::Binding& binding : vhost->routes.bindings_from(settings.exchange))
      switch_binding_key(control, *vhost, binding, settings.sparkplug);
  }
}

}  // namespace leveret::server::mqtt
