#pragma once

#include "server/core/control/loading/file_origins.h"

namespace leveret::server::mqtt {

// At start: returns this data directory's default of mqtt.literal_dots. The first start decides and
// stores it. It is false if an earlier release may have served MQTT from this data.
bool load_literal_dots(Control& control, const config::StoredDefinitions& stored,
                       const config::Settings& settings, bool has_retained_messages);

// At start: if mqtt.sparkplug differs from the last start, gives the stored MQTT subscriptions the
// binding keys that new ones get.
void follow_sparkplug(Control& control, const config::StoredDefinitions& stored,
                      const config::MqttSettings& settings);

}  // namespace leveret::server::mqtt
