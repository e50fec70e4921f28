#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

// What an operator sees of an MQTT, STOMP or AMQP 1.0 client in addition to its ConnectionState.
// These structs are snapshots, for another thread.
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

// Incoming and outgoing are meant from the broker's side.
struct Amqp10Details {
  struct Filter {
    std::string name;
    std::string descriptor;
    std::string value;  // as text
  };
  struct Link {
    std::uint32_t handle = 0;
    std::string name;
    std::optional<std::string> address;  // empty: each message has its own
    std::uint64_t max_message_size = 0;  // bytes; 0: no limit
    std::uint32_t delivery_count = 0;
    std::uint32_t credit = 0;
  };
  struct IncomingLink : Link {
    const char* settle_mode = "mixed";  // or "settled", "unsettled"
    std::uint64_t unconfirmed = 0;
  };
  struct OutgoingLink : Link {
    std::string queue;
    bool sends_settled = false;
    std::vector<Filter> filters;
  };
  struct Session {
    std::uint16_t channel = 0;
    std::uint32_t handle_max = 0;
    std::uint32_t next_incoming_id = 0;
    std::uint32_t incoming_window = 0;
    std::uint32_t next_outgoing_id = 0;
    std::uint32_t remote_incoming_window = 0;
    std::uint32_t remote_outgoing_window = 0;
    std::uint64_t outgoing_unsettled = 0;
    std::vector<IncomingLink> incoming;
    std::vector<OutgoingLink> outgoing;
  };

  std::vector<Session> sessions;
};

struct ClientDetails {
  std::optional<MqttDetails> mqtt;
  std::optional<StompDetails> stomp;
  std::optional<Amqp10Details> amqp10;
};

}  // namespace leveret::server
