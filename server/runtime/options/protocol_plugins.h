#pragma once

#include "config/rabbitmq/enabled_plugins.h"
#include "config/yaml/yaml_loader.h"

namespace leveret::server {

// Adds the default listener of each enabled MQTT or STOMP plugin. With a rabbitmq.conf, it also
// removes the listeners of a plugin that the list leaves out, with a notice. `replaces_rabbitmq`:
// the configuration is not Leveret's own, so RabbitMQ's defaults apply even without a file.
void apply_protocol_plugins(const config::EnabledPlugins& plugins, bool replaces_rabbitmq,
                            config::Configuration* configuration);

// Turns the event exchange on if the list names its plugin. With a rabbitmq.conf, a list without
// the plugin turns it off.
void apply_event_exchange_plugin(const config::EnabledPlugins& plugins,
                                 config::Configuration* configuration);

}  // namespace leveret::server
