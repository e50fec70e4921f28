#pragma once

#include <array>
#include <cstdint>

#include "config/model/definitions.h"

namespace leveret::config {

// A limit of a vhost that both the configuration file and the HTTP API can set.
struct VhostLimitKey {
  const char* yaml_key;
  const char* api_name;
  std::int64_t VhostLimits::*member;
  bool is_size = false;  // bytes, which YAML may give with a unit; otherwise a count
  // The table `vhosts` has a column for it. The others are stored among the tags, so that
  // earlier releases can still open the database.
  bool has_column = false;
};

// The order is part of the stored format (remembered_row.cc). Add new limits at the end.
inline constexpr auto kVhostLimitKeys = std::to_array<VhostLimitKey>({
    {"max_connections", "max-connections", &VhostLimits::max_connections, false, true},
    {"max_queues", "max-queues", &VhostLimits::max_queues, false, true},
    {"max_bytes", "max-bytes", &VhostLimits::max_bytes, true},
    {"max_channels", "max-channels", &VhostLimits::max_channels},
    {"max_consumers", "max-consumers", &VhostLimits::max_consumers},
    {"max_exchanges", "max-exchanges", &VhostLimits::max_exchanges},
    {"max_bindings", "max-bindings", &VhostLimits::max_bindings},
});

}  // namespace leveret::config
