#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "server/core/events/lifecycle_events.h"

// Translates lifecycle events into the routing keys and headers of RabbitMQ's event exchange.
namespace leveret::server {

// One event may be several in RabbitMQ, such as a new user with tags.
std::vector<std::string> rabbitmq_event_keys(const LifecycleEvent& event);

// Returns the entries of a field table. `truncated` leaves out tables and long values.
std::string rabbitmq_event_headers(const LifecycleEvent& event, const std::string& node,
                                   std::int64_t wall_ms, bool truncated);

}  // namespace leveret::server
