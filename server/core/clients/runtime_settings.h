#pragma once

#include <algorithm>
#include <cstdint>
#include <string>

#include "config/settings.h"
#include "protocol/connection_fsm.h"
#include "protocol/limits.h"
#include "server/runtime/process/memory_plan.h"

namespace leveret::server {

// What sessions need of the configuration; replaced whole when it is reloaded. Immutable.
struct RuntimeSettings {
  config::Limits limits;
  config::Compatibility compatibility;
  MemoryPlan memory;
  protocol::ServerOffer offer;
  config::MqttSettings mqtt;
  config::StompSettings stomp;
  config::MessageStamps stamps = {};
  config::Amqp10Settings amqp10 = {};
  std::string node_name = {};
  std::string cluster_name = {};
};

// The frame_max for a client of any protocol, which may send only what an AMQP client could send.
inline std::uint32_t request_frame_max(const config::Limits& limits) {
  if (limits.frame_max == 0) return protocol::kFrameMaxDefault;
  return std::clamp<std::uint32_t>(limits.frame_max, protocol::kFrameMin,
                                   16 * protocol::kFrameMaxDefault);
}

}  // namespace leveret::server
