#pragma once

#include "protocol/mqtt/packets.h"
#include "server/runtime/net/service.h"

namespace leveret::server::mqtt {

inline const ClientProtocol& client_protocol_of(protocol::mqtt::Version version) {
  if (version == protocol::mqtt::Version::k5) return kMqtt5;
  return version == protocol::mqtt::Version::k311 ? kMqtt311 : kMqtt31;
}

}  // namespace leveret::server::mqtt
