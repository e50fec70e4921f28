#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "exchange/types/mqtt_filters.h"
#include "server/core/queues/managed_queues.h"
#include "server/core/queues/publish/stored_keys.h"

// The names of the queues that hold MQTT sessions. Any thread.
namespace leveret::server::mqtt {

// RabbitMQ's name, so that its permissions and policies keep their meaning.
inline constexpr std::string_view kSessionPrefix = exchange::kMqttSessionPrefix;
inline constexpr std::string_view kSessionSuffix = "qos1";
// The ledger of a session holds the packet ids of its unfinished QoS 2 exchanges. It is a key
// queue, and therefore hidden. No client can declare an exchange that would have this key queue.
inline constexpr std::string_view kLedgerPrefix = "amq.deduplication-amq.mqtt-";
static_assert(kLedgerPrefix.starts_with(kKeyQueuePrefix));
// A shared subscription has a queue and an exchange of the same name. The exchange routes nothing.
// Each member session is bound to it, so it is auto-deleted with its last member.
inline constexpr std::string_view kGroupPrefix = exchange::kMqttGroupPrefix;
// Begins the exchange name of a message that was copied into a session. Its QoS is the next digit.
inline constexpr std::string_view kAddressPrefix = "amq.mqtt.addressed:";
// The header with the client id of a publisher that must not get its own message back.
inline constexpr std::string_view kOriginHeader = "x-mqtt-origin";
// In bytes. All names stay within the 255 bytes of a queue name.
inline constexpr std::size_t kClientIdMax = 220;
// How many CC keys of a message count. Each is compared with every subscription.
inline constexpr int kCcKeysMax = 100;

inline std::string session_queue_name(std::string_view client_id) {
  return std::string(kSessionPrefix).append(client_id).append(kSessionSuffix);
}
inline std::string ledger_name(std::string_view client_id) {
  return std::string(kLedgerPrefix).append(client_id);
}

// These two return the client id, or nothing for another kind of queue.
inline std::optional<std::string_view> client_of_session(std::string_view queue) {
  if (!queue.starts_with(kSessionPrefix)) return std::nullopt;
  queue.remove_prefix(kSessionPrefix.size());
  if (!queue.ends_with(kSessionSuffix)) return std::nullopt;
  return queue.substr(0, queue.size() - kSessionSuffix.size());
}
inline std::optional<std::string_view> client_of_ledger(std::string_view queue) {
  if (!queue.starts_with(kLedgerPrefix)) return std::nullopt;
  return queue.substr(kLedgerPrefix.size());
}

// The client id is the affinity of a session. Its connection and its queues share that event loop,
// so a takeover needs no coordination between threads.

// Whether the queue holds the messages of a session or of a shared subscription.
inline bool is_subscriber_queue(std::string_view queue) {
  return client_of_session(queue) || queue.starts_with(kGroupPrefix);
}

}  // namespace leveret::server::mqtt
