#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "protocol/mqtt/topics.h"

// The topics below $SYS, on which only the broker publishes. Any thread.
namespace leveret::server::mqtt {

inline constexpr const char* kSysRefusalText = "only the broker may publish to the $SYS topics";

// Takes a topic, a filter or a routing key.
inline bool is_sys_topic(std::string_view name) {
  return name.starts_with("$SYS") && (name.size() == 4 || name[4] == '/' || name[4] == '.');
}

// A Mosquitto bridge publishes here by default, so that is no mistake to report.
inline bool is_bridge_state(std::string_view topic) {
  return protocol::mqtt::levels_match("$SYS/broker/connection/+/state", topic);
}

// Payloads by topic. Every sample has the same topics.
using SysValues = std::map<std::string, std::string>;
using SysSample = std::shared_ptr<const SysValues>;

// A part of the control loop, which does not change once clients are accepted.
struct SysSource {
  // Runs on a worker, or never if the broker stops. The sample is null after an error.
  using Sampled = std::function<void(SysSample)>;

  // Asks for values that are not older than this call.
  std::function<void(Sampled)> request;
};

}  // namespace leveret::server::mqtt
