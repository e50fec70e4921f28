#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "exchange/binding.h"
#include "protocol/base/ids.h"
#include "server/core/counters/channel_counts.h"
#include "server/core/counters/counts.h"
#include "server/core/queues/delivery/consumer.h"
#include "server/runtime/net/peer.h"
#include "server/runtime/net/service.h"

namespace leveret::server {

// A connection only moves down this list. It has consumers and unacknowledged messages only while
// it is open.
enum class ConnectionPhase : std::uint8_t {
  kHandshake,  // until the vhost is open
  kOpen,
  kClosing,  // the client has asked to close, and its messages are going back to their queues

  // In these three phases the socket lingers until the client closes it, or a timeout passes.
  kClosed,   // the answer to the client's request is the last of the output
  kRefused,  // the broker has ended the handshake
  kFailed,   // the broker has closed the open connection

  kEnded,  // the socket is closed, and the object is destroyed after this loop iteration
};

// Who is at the other end of a connection.
enum class ConnectionKind : std::uint8_t {
  kClient,
  kShovel,
  kRequest,  // of the management API, or for an MQTT will; it is neither listed nor counted
};

// The following structs are snapshots, for another thread. They describe a client of any protocol.

struct ConsumerState : Consumer {
  void add_event_fields(protocol::FieldTableBuilder& fields) const {
    fields.string("queue", queue_name).string("consumer_tag", tag);
    fields.boolean("exclusive", terms.exclusive).boolean("ack_required", !terms.no_ack);
    fields.int32("prefetch_count", terms.prefetch).table("arguments", arguments);
  }

  QueueId queue;
  ConsumerId id;
  std::string queue_name;

  std::int64_t ack_timeout_ms = 0;  // in force; 0: none, and deliveries are not watched
  // The binding to a topic exchange that the broker has made for this consumer, or null. The
  // consumer is cancelled when its user loses the topic permission for it.
  std::shared_ptr<const exchange::Binding> topic = {};
};

struct ChannelState {
  std::uint16_t number = 0;
  std::uint32_t generation = 0;
  MonotonicMs created_at = 0;
  Counts counts;
  std::vector<NamedCounts> by_exchange;
  std::vector<NamedCounts> by_queue;
  bool confirms = false;
  bool transactional = false;
  std::uint16_t prefetch = 0;
  std::uint16_t global_prefetch = 0;
  std::uint64_t unconfirmed = 0;
  std::uint64_t uncommitted = 0;
  std::uint64_t acks_uncommitted = 0;
  MonotonicMs oldest_unacked_ms = 0;  // since its delivery
  // Where its last publishes went, as far as it remembers.
  std::set<std::string> exchanges;
  std::set<QueueId> queues;
  std::vector<ConsumerState> consumers;
};

// The name that the client has given to its connection. It may be empty.
inline std::string_view client_name_in(protocol::FieldTable properties) {
  return properties.find("connection_name").value_or(protocol::FieldValue()).string().value_or("");
}

// How the management UI and the diagnosis name a client.
inline std::string client_label(std::string_view name, const std::string& user, const Peer& peer) {
  return name.empty() ? user + "@" + peer.host : std::string(name.substr(0, UINT8_MAX));
}

// A connection that has ended soon after it was opened.
struct ShortConnection {
  static constexpr MonotonicMs kLongestMs = 10'000;
  MonotonicMs ended_at = 0;
  std::string vhost, user, label;
};

struct ConnectionState {
  std::string_view client_name() const {
    return client_name_in(protocol::FieldTable(client_properties));
  }
  // Many clients of AMQP 1.0 have no name but their container ID.
  std::string_view shown_name() const {
    return client_name().empty() ? std::string_view(container_id) : client_name();
  }
  std::string label() const { return client_label(shown_name(), user, peer); }

  ConnectionId id;
  std::uint16_t loop = 0;
  ClientProtocol protocol{};
  Peer peer;
  std::string name, user, vhost, mechanism;
  std::string client_properties;  // a field table
  ConnectionKind kind = ConnectionKind::kClient;
  const char* flow = "running";  // or RabbitMQ's "blocking", "blocked", "flow"
  MonotonicMs created_at = 0;
  std::uint32_t frame_max = 0;
  std::uint16_t channel_max = 0;
  std::uint16_t heartbeat_s = 0;
  Counts counts;
  std::uint64_t reads = 0;
  std::uint64_t writes = 0;
  std::size_t output_bytes = 0;  // that wait for the client
  std::vector<ChannelState> channels;
  std::string container_id = {};  // of AMQP 1.0, whose sessions are listed as channels
};

}  // namespace leveret::server
