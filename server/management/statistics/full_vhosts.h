#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "server/management/statistics/broker_context.h"

namespace leveret::server {

// A vhost that has reached its limit max_bytes.
struct FullVhost {
  std::string name;
  std::uint64_t bytes = 0;
  std::uint64_t max_bytes = 0;
};

// Call it from a thread that may block.
std::vector<FullVhost> find_full_vhosts(const BrokerContext& node);

}  // namespace leveret::server
