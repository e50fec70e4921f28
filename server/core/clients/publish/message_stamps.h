#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "config/settings.h"

namespace leveret::server {

// Returns encoded properties with the stamps, as RabbitMQ's incoming message interceptors add
// them. Malformed properties are returned unchanged.
std::string stamp_properties(std::string_view encoded, config::MessageStamps stamps,
                             std::int64_t wall_ms, std::string_view node);

}  // namespace leveret::server
