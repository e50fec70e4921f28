#pragma once

#include <vector>

#include "server/management/api/call.h"

namespace leveret::server {

// Whether the user may see the state of shovels and federation links, which names other brokers.
inline bool sees_links(const Call& call) {
  return call.has(Role::kMonitoring) || call.has(Role::kPolicymaker);
}

// The federation links that the user may see, in the vhost of the path or else in all vhosts.
std::vector<FederationLinkStatus> visible_links(Call& call);

// Throws std::invalid_argument while all links are stopped.
void require_links_started(const Call& call);

}  // namespace leveret::server
