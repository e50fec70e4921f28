#include "server/runtime/options/protocol_plugins.h"

#include <string>
#include <vector>

#include "config/listener_kinds.h"

namespace leveret::server {
namespace {

// Returns the listeners that plugins open by default, for a broker without a rabbitmq.conf.
std::vector<config::Listener> use_plugin_defaults(bool replaces_rabbitmq,
                                                  config::Settings* settings) {
  config::Configuration defaults = config::load_yaml("", "defaults of RabbitMQ.conf");
  if (replaces_rabbitmq) {
    settings->mqtt = defaults.settings.mqtt;
    settings->stomp = defaults.settings.stomp;
    settings->websocket = defaults.settings.websocket;
  }
  // A listener in Leveret's own configuration replaces the default one of its kind.
  for (const config::Listener& own : settings->other_listeners) {
    std::erase_if(defaults.plugin_listeners,
                  [&own](const config::Listener& it) { return config::kind_of(own).has(it); });
  }
  return defaults.plugin_listeners;
}

void close_disabled_plugins(const config::EnabledPlugins& plugins,
                            config::Configuration* configuration) {
  for (const config::ListenerKind& kind : config::kListenerKinds) {
    if (kind.plugin.empty() || plugins.enables(kind.plugin)) continue;
    if (std::erase_if(configuration->settings.other_listeners,
                      [&kind](const config::Listener& it) { return kind.has(it); }) == 0) {
      continue;
    }
    configuration->notices.push_back(plugins.source + " does not list " + std::string(kind.plugin) +
                                     ", so the listeners of that plugin stay closed");
  }
}

}  // namespace

void apply_protocol_plugins(const config::EnabledPlugins& plugins, bool replaces_rabbitmq,
                            config::Configuration* configuration) {
  if (!plugins.names) return;
  std::vector<config::Listener> defaults = configuration->plugin_listeners;
  if (configuration->from_rabbitmq_conf) {
    close_disabled_plugins(plugins, configuration);
  } else if (plugins.enables("rabbitmq_mqtt") || plugins.enables("rabbitmq_stomp")) {
    defaults = use_plugin_defaults(replaces_rabbitmq, &configuration->settings);
  }
  for (const config::Listener& listener : defaults) {
    if (plugins.enables(config::kind_of(listener).plugin))
      configuration->settings.other_listeners.push_back(listener);
  }
}

void apply_event_exchange_plugin(const config::EnabledPlugins& plugins,
                                 config::Configuration* configuration) {
  bool& enabled = configuration->settings.event_exchange.enabled;
  if (plugins.enables(config::kEventExchangePlugin)) {
    enabled = true;
  } else if (enabled && plugins.names && configuration->from_rabbitmq_conf) {
    enabled = false;
    configuration->notices.push_back(
        plugins.source +
        " does not list rabbitmq_event_exchange, so the keys event_exchange.* have no effect");
  }
}

}  // namespace leveret::server
