#pragma once

#include <cstddef>
#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "protocol/base/ids.h"
#include "server/core/counters/counts.h"
#include "server/core/queues/queue_host.h"
#include "server/runtime/net/peer.h"

namespace leveret::server {

// Where a session is in its life. It only moves down this list, and has consumers and
// unacknowledged messages only while it is open.
enum class SessionLife : std::uint8_t {
  kHandshake,  // up to connection.open-ok
  kOpen,
  kClosing,  // the client has sent connection.close, and what it held goes back to its queues

  // In these three the socket lingers until the client closes it, or a time is up.
  kClosed,   // connection.close-ok is the last of the output
  kRefused,  // the broker has ended the handshake
  kFailed,   // the broker has sent connection.close

  kEnded,  // the socket is closed, and the session goes with this turn
};

// Who is at the other end of a session.
enum class SessionKind : std::uint8_t {
  kClient,
  kShovel,
  kRequest,  // of the management API; it is neither listed nor counted
};

// The following are copies at one moment, for another thread.
struct ConsumerState : Consumer {
  QueueId queue;
  ConsumerId id;
  std::string queue_name;

  std::int64_t ack_timeout_ms = 0;  // in force; 0: none, and deliveries are not watched
};

struct ChannelState {
  std::uint16_t number = 0;
  std::uint32_t generation = 0;
  MonotonicMs created_at = 0;
  Counts counts;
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

// What the client calls the connection; empty: nothing.
inline std::string_view client_name_in(protocol::FieldTable properties) {
  return properties.find("connection_name").value_or(protocol::FieldValue()).string().value_or("");
}

// What a person knows a client by.
inline std::string client_label(std::string_view name, const std::string& user, const Peer& peer) {
  return name.empty() ? user + "@" + peer.host : std::string(name.substr(0, UINT8_MAX));
}

// A connection that has ended soon after it was opened.
struct BriefVisit {
  static constexpr MonotonicMs kLongestMs = 10'000;
  MonotonicMs ended_at = 0;
  std::string vhost, user, label;
};

struct SessionState {
  std::string_view client_name() const {
    return client_name_in(protocol::FieldTable(client_properties));
  }
  std::string label() const { return client_label(client_name(), user, peer); }

  ConnectionId id;
  std::uint16_t loop = 0;
  Peer peer;
  std::string name, user, vhost, mechanism;
  std::string client_properties;  // a field table
  SessionKind kind = SessionKind::kClient;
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
};

}  // namespace leveret::server
