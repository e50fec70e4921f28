#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

// The settings of the protocols other than AMQP 0-9-1, and of the WebSocket transport.
namespace leveret::config {

enum class ListenerProtocol : std::uint8_t { kAmqp, kMqtt, kStomp };

// The account of a client that sends no user name.
struct AnonymousLogin {
  bool allowed = false;
  std::string user = "guest";
  std::string password = "guest";

  bool operator==(const AnonymousLogin&) const = default;
};

struct Amqp10Settings {
  bool enabled = true;
  std::string vhost = "/";  // unless the hostname in open is "vhost:NAME"
  // The account of the SASL mechanism ANONYMOUS.
  AnonymousLogin anonymous{.allowed = true};
  // Whether ANONYMOUS is only for programs on this host, whatever loopback_users says.
  bool anonymous_is_local = true;
  std::uint16_t sessions_per_connection = 2048;  // at least 1
  std::uint32_t links_per_session = 4096;        // at least 1

  bool operator==(const Amqp10Settings&) const = default;
};

struct MqttSettings {
  std::string vhost = "/";  // unless the user name is "vhost:user"
  std::string exchange = "amq.topic";
  AnonymousLogin anonymous;
  bool certificate_login = false;
  bool disconnect_on_unauthorized = true;
  bool quorum_queues = false;  // the type of a persistent session's queue
  // Whether a dot in a topic is an ordinary character. Empty: the data directory decides. The
  // broker fills it in before connections see it.
  std::optional<bool> literal_dots;
  bool sparkplug = false;
  // Unacknowledged deliveries to one client, unless its Receive Maximum is lower.
  std::uint16_t prefetch = 128;
  // Unacknowledged QoS 1 and 2 publishes of one client.
  std::uint16_t receive_max = 1024;
  std::uint16_t topic_alias_max = 16;
  std::uint16_t keep_alive_max_s = 0;  // 0: each client chooses
  // How long a will waits for a client whose connection a restart or a change of leader has ended.
  std::uint32_t will_grace_ms = 8'000;
  std::uint32_t session_expiry_max_s = 86400;  // UINT32_MAX: no limit
  std::uint32_t packet_max_before_login = 65536;
  std::uint32_t packet_max = 16U << 20;
  std::uint32_t subscriptions_per_client = 100'000;
  // What the session of one client may hold. 0: no limit.
  std::uint64_t session_max_messages = 100'000;
  std::uint64_t session_max_bytes = 1ULL << 30;
  // The retained messages of one vhost. 0: no limit.
  std::uint64_t retained_max_messages = 1'000'000;
  std::uint64_t retained_max_bytes = 1ULL << 30;

  // With literal dots, the filter "a/+" puts the topic "a/b.c" into a session, and only MQTT checks
  // the key "a.b.c" at each delivery. See AccessCheck::read_subscription().
  std::string_view guarded_exchange() const {
    return literal_dots.value_or(true) ? exchange : std::string_view();
  }
  bool operator==(const MqttSettings&) const = default;
};

struct StompSettings {
  std::string vhost = "/";  // for a client that sends no host header
  std::string topic_exchange = "amq.topic";
  AnonymousLogin anonymous;
  bool certificate_login = false;
  bool implicit_connect = false;
  bool nack_requeues = true;
  std::uint32_t frame_max_before_login = 65536;
  std::uint32_t frame_max = 4U << 20;
  std::uint32_t subscriptions_per_client = 1000;

  bool operator==(const StompSettings&) const = default;
};

struct WebSocketSettings {
  std::string amqp_path = "/ws";
  std::string mqtt_path = "/ws";
  std::string stomp_path = "/ws";
  // Origins of web pages that may connect, beside pages of the broker's own host. "*": all.
  std::vector<std::string> allowed_origins;
  bool stomp_binary_frames = false;

  bool operator==(const WebSocketSettings&) const = default;
};

}  // namespace leveret::config
