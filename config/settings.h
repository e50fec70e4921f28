#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "config/access_settings.h"
#include "config/cluster_settings.h"
#include "config/ip_network.h"
#include "config/model/arguments.h"
#include "config/protocol_settings.h"

namespace leveret::config {

enum class LogLevel : std::uint8_t { kTrace, kDebug, kInfo, kWarning, kError };

struct Listener {
  // See server::listen_addresses(). Empty: this host only, 127.0.0.1 and, if it can be had, ::1.
  std::string address;
  std::uint16_t port = 5672;  // 0: the kernel's choice, printed at start
  bool tls = false;
  bool proxy_protocol = false;  // every connection begins with a PROXY header
  bool beside_amqp = false;     // of HTTP: on the addresses of the AMQP listeners, not on `address`
  ListenerProtocol protocol = ListenerProtocol::kAmqp;
  bool websocket = false;

  bool operator==(const Listener&) const = default;
};

inline constexpr std::uint16_t kManagementPort = 15672;
inline constexpr std::uint16_t kMetricsPort = 15692;

// The management API, or the metrics.
struct HttpSettings {
  bool enabled = true;
  std::vector<Listener> listeners;     // empty: `port` on the addresses of the AMQP listeners
  std::optional<std::uint16_t> port;   // empty: the usual one, unless it is taken
  std::optional<TlsSettings> tls;      // empty: those of AMQP
  std::uint64_t max_body = 20U << 20;  // bytes
  std::int64_t timeout_ms = 30'000;    // for a request to come, and for its answer to be taken
  std::vector<std::string> allowed_origins;  // of foreign pages that may use it
  // Of the management API only.
  bool basic_auth = true;                        // false: only tokens log in
  std::int64_t session_timeout_ms = 28'800'000;  // of a login to the management UI
  std::vector<std::string> path_prefix = {};     // segments; paths also work without them
  // Of the metrics only.
  bool per_object = false;                    // the view of /metrics
  std::vector<std::string> second_path = {};  // segments of an alias of /metrics
};

enum class LogArea : std::uint8_t {
  kConnection,
  kQueue,
  kStore,
  kDefinitions,
  kAuth,
  kHttp,
  kShovel,
  kAudit,
  kCluster,
  kFederation
};
inline constexpr auto kLogAreas =
    std::to_array<std::string_view>({"connection", "queue", "store", "definitions", "auth", "http",
                                     "shovel", "audit", "cluster", "federation"});

struct LogSettings {
  LogLevel level = LogLevel::kInfo;
  std::string file;        // empty: standard output
  std::string audit_file;  // empty: with the rest
  bool json = false;
  std::map<LogArea, LogLevel> areas;  // in place of `level`
  // Warnings and errors in ten seconds that differ in nothing but numbers; 0: any number.
  std::uint32_t repeats = 100;
  // With `file`: whether standard output gets the lines too, and in which format.
  enum class Console : std::uint8_t { kText, kJson, kOff };
  Console console = Console::kOff;
};

// When a confirm is sent for a persistent message in a durable queue.
struct Durability {
  enum class Mode : std::uint8_t {
    kFsync,     // once it is on stable storage
    kInterval,  // once the kernel has it; it is on stable storage at most an interval later
    kOs,        // once the kernel has it, which decides when it gets to stable storage
  };
  Mode mode = Mode::kFsync;
  std::int64_t interval_ms = 0;  // kInterval

  bool operator==(const Durability&) const = default;
};

// Bounds that an operator may change; reasons for the defaults are RabbitMQ's unless said.
struct Limits {
  std::uint32_t frame_max = 131072;            // bytes, 4096..131072*16
  std::uint16_t channel_max = 2047;            // channels a connection
  std::uint16_t heartbeat_s = 60;              // 0: off
  std::int64_t handshake_timeout_ms = 10000;   // TCP accept to connection.open-ok
  std::int64_t read_interval_ms = 1;           // of a connection that streams; 0: at once
  std::uint64_t max_message_size = 134217728;  // bytes of body
  std::uint32_t connection_max = 0;            // 0: no limit
  std::uint32_t consumers_per_channel = 0;     // 0: no limit
  // Time to acknowledge a delivery where neither queue nor consumer sets one; 0: no limit.
  std::int64_t consumer_timeout_ms = 0;
  // Memory at which publishers are blocked: a share of the memory this process may use (cgroup
  // limit or RAM), or bytes if absolute is set.
  double memory_watermark = 0.6;
  std::optional<std::uint64_t> memory_watermark_bytes;
  // Free space on the disk below which publishers are blocked: bytes, or if relative is set, that
  // many times the memory this process may use.
  std::uint64_t disk_free_limit = 50000000;
  std::optional<double> disk_free_relative;
  // Bytes of messages in memory beyond which deep queues move to the disk; empty: as the memory
  // watermark allows.
  std::optional<std::uint64_t> paging_budget_bytes;
  // Output that waits for one connection before its consumers are no longer fed.
  std::uint32_t output_buffer_bytes = 524288;
  // Open gathers of the whole broker, and the bytes that they hold; empty: as the memory watermark
  // allows.
  std::uint32_t gather_max = 100000;
  std::optional<std::uint64_t> gather_memory_bytes;
};

// Where Leveret means to do better than RabbitMQ, and can be told to do the same.
struct Compatibility {
  OverflowDrops overflow_drops = OverflowDrops::kLowestPriority;
  bool rabbitmq4_quorum_queues = false;  // see use_rabbitmq4_defaults()
  // 406 as from RabbitMQ 4; else the connection is closed with 503, as by RabbitMQ 3.
  bool unknown_exchange_type_closes_channel = false;
  std::string
      rabbitmq_version;  // to report; empty: that of server/frontends/amqp/server_properties.h
};

struct EventExchangeSettings {
  bool enabled = false;
  std::string vhost = "/";

  bool operator==(const EventExchangeSettings&) const = default;
};

// What the broker adds to each message that a client publishes.
struct MessageStamps {
  enum class Mode : std::uint8_t { kOff, kIfMissing, kOverwrite };
  Mode timestamp = Mode::kOff;  // the property, and the header timestamp_in_ms
  Mode node = Mode::kOff;       // the header x-routed-by

  bool any() const { return timestamp != Mode::kOff || node != Mode::kOff; }
};

// The bounds on the discarded messages that the broker keeps.
struct DiscardedSettings {
  std::uint64_t max_bytes = 0;  // of all vhosts together; 0: nothing is kept
  std::int64_t max_age_ms = 0;  // 0: no limit

  bool operator==(const DiscardedSettings&) const = default;
};

// Everything about this process, as opposed to what it serves (Definitions).
struct Settings {
  std::vector<Listener> listeners;  // empty: the default listener
  std::string data_dir;             // empty: see default_data_directory()
  std::uint16_t loops = 0;          // 0: one up to two cores, else one a core
  LogSettings log;
  Durability durability;
  Limits limits;
  Compatibility compatibility;
  std::optional<TlsSettings> tls;
  AuthSettings auth;
  HttpSettings management;
  HttpSettings metrics;
  // At most one of the two.
  std::optional<ReplicationSettings> replication;
  std::optional<ClusterSettings> cluster;
  // Users that may only connect from loopback addresses.
  std::vector<std::string> loopback_users = {"guest"};
  // MQTT, STOMP and WebSocket listeners. `listeners` has those of plain AMQP.
  std::vector<Listener> other_listeners;
  MqttSettings mqtt;
  StompSettings stomp;
  WebSocketSettings websocket;
  EventExchangeSettings event_exchange;
  std::string default_queue_type = {};  // for vhosts that have none
  std::string cluster_name = {};        // of a rabbitmq.conf
  MessageStamps stamps = {};
  std::vector<IpNetwork> trusted_proxies = {};  // may send a PROXY header; empty: all
  DiscardedSettings discarded = {};
  Amqp10Settings amqp10 = {};
  std::int64_t drain_ms = 5000;                 // how long a planned stop waits for acks
  std::uint32_t max_store_format = UINT32_MAX;  // the store's format is not raised beyond this
};

}  // namespace leveret::config
