#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>

#include "server/management/statistics/stats_snapshot.h"

// Visits and sums all objects on their event loops, without copying them. Call these functions from
// a thread that may block.
namespace leveret::server {

class QueueHost;

// The first three run on the object's loop while the calling thread waits, so they may use its
// variables, but must not block or throw. Each may be null.
struct ObjectVisitors {
  std::function<void(const ConnectionState&)> connection = {};  // its name is not set
  // The state has no details; see QueueHost::report().
  std::function<void(QueueHost&, const QueueState&)> queue = {};
  std::function<void(const ExchangeCounts&)> exchange = {};
  std::function<void()> after_queue_batch = {};  // runs on the calling thread
  // In place of `queue` for leveret.discarded, which counts toward no total.
  std::function<void(QueueHost&, const QueueState&)> discarded_queue = {};
};

// Also brings the counts of exchanges, of the process and of the LossRegister up to date.
void visit_objects(BrokerContext& node, const ObjectVisitors& visitors);

// The sums over the current exchanges, queues and connections of a vhost.
struct VhostSums {
  Counts counts;
  Counts flow;  // FlowCounts
  std::uint64_t exchanges = 0;
  std::uint64_t queues = 0;
  std::uint64_t consumers = 0;
  std::uint64_t message_bytes = 0;  // see message_bytes_of()
};

struct QueueSums {
  void add(const QueueState& queue);

  QueueState state;  // only the numbers of messages, bytes and consumers, and the memory
  std::uint64_t paged_bytes = 0;
  std::uint64_t persistent_bytes = 0;
  std::uint64_t stream_segments = 0;
  std::uint64_t stream_lag = 0;
};

struct ClientSums {
  struct OfProtocol {
    std::uint64_t publishers = 0;  // channels that have published
    std::uint64_t consumers = 0;
  };

  void add(const ConnectionState& connection);

  std::uint64_t connections = 0;
  std::uint64_t output_bytes = 0;
  std::uint64_t channels = 0;
  std::uint64_t consumers = 0;
  std::uint64_t unacked = 0;
  std::uint64_t unconfirmed = 0;
  std::uint64_t uncommitted = 0;
  std::uint64_t acks_uncommitted = 0;
  std::uint64_t prefetch = 0;
  MonotonicMs oldest_unacked_ms = 0;                 // the maximum
  std::map<std::string_view, OfProtocol> protocols;  // by ClientProtocol::metric_label
};

struct ObjectSums {
  // `also` sees each object in the same pass.
  explicit ObjectSums(BrokerContext& node, const ObjectVisitors& also = {});

  std::map<std::string, VhostSums> vhosts;
  QueueSums queues;
  ClientSums clients;
};

struct BrokerTotals : ObjectSums {
  explicit BrokerTotals(BrokerContext& of, const ObjectVisitors& also = {})
      : ObjectSums(of, also), node(of) {}

  // The counts of messages and bytes since the start, including those of deleted objects.
  Counts counts() const;
  // FlowCounts. Those of queues include the deleted queues.
  Counts flow() const;

  NodeState node;
};

}  // namespace leveret::server
