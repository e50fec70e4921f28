#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

// What an operator sees of an MQTT or STOMP client in addition to its ConnectionState. These
// structs are snapshots, for another thread.
namespace leveret::server {

// The payload is left out, because seeing a connection gives no right to read its messages.
struct WillDetails {
  std::string topic;
  std::size_t payload_bytes = 0;
  std::uint8_t qos = 0;
  bool retain = false;
  std::uint32_t delay_s = 0;
};

// The subscriptions belong to the session, and are read from its bindings.
struct MqttDetails {
  std::string client_id;
  std::string exchange;
  bool clean_start = false;
  std::uint32_t session_expiry_s = 0;  // UINT32_MAX: never
  std::optional<WillDetails> will = {};
};

struct StompDetails {
  struct Subscription {
    std::string id;
    std::string destination;
    std::string queue;
    const char* ack = "";
    std::uint32_t prefetch = 0;
    std::optional<std::string> selector;
  };

  std::string session_id;
  bool implicit_connect = false;
  std::vector<Subscription> subscriptions = {};
};

struct ClientDetails {
  std::optional<MqttDetails> mqtt;
  std::optional<StompDetails> stomp;
};

}  // namespace leveret::server
