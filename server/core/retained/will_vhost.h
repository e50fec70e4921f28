#pragma once

#include <string>

#include "protocol/limits.h"

namespace leveret::server {

// The store keeps MQTT's wills under this name, which is too long for a real vhost. They have no
// limits, and do not count as retained messages. A release that does not know the name deletes them
// at its start, so no outdated will is left for the next upgrade.
inline const std::string& will_vhost() {
  static const std::string kName = "wills" + std::string(protocol::kShortStringMax, '.');
  return kName;
}

}  // namespace leveret::server
