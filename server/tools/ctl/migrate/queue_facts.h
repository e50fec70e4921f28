#pragma once

#include <compare>
#include <cstdint>
#include <initializer_list>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>
#include <vector>

#include "server/tools/ctl/invocation.h"

// What both brokers say about a queue, and the words in which the migration reports it.

namespace leveret::ctl::migration {

// A broker cannot be reached or cannot answer at the moment. Trying again may help.
struct Outage : std::runtime_error {
  using std::runtime_error::runtime_error;
};

struct QueueName {
  std::string vhost, name;

  auto operator<=>(const QueueName&) const = default;
  // "queue 'jobs' in vhost '/'"
  std::string shown(std::string_view kind = "queue") const;
};

// The names of a cluster's nodes. A node that is cut off from the others counts as stopped.
struct ClusterNodes {
  std::vector<std::string> running, stopped;
};

// One row of GET /api/queues. RabbitMQ's figures are several seconds old, and 0 for a new queue.
class QueueFacts {
 public:
  static constexpr std::string_view kColumns =
      "columns=vhost,name,type,state,auto_delete,exclusive,arguments,effective_policy_definition,"
      "messages,messages_ready,messages_dlx,message_bytes,next_offset,durable,consumers,"
      "members,online,delivery_limit,message_stats,balance,balance_epoch,store_id,discarded";

  QueueFacts() = default;
  explicit QueueFacts(JsonFields row);

  const QueueName& id() const { return id_; }
  const JsonFields& row() const { return row_; }
  std::string type() const { return row_.text_or("type", "classic"); }
  std::string shown() const { return id_.shown(is_stream() ? "stream" : "queue"); }
  bool is_stream() const { return type() == "stream"; }
  bool is_exclusive() const { return row_.flag("exclusive"); }
  // It belongs to its clients, and is not moved. A shovel would even delete an auto-delete queue.
  bool is_temporary() const;
  // Its process or its majority is missing, so its message count means nothing.
  bool is_down() const;
  // Corrects is_down(). The row of a stream can lack its members, or show stopped ones as online.
  void apply_node_states(const ClusterNodes& nodes);
  // A sentence that says which nodes to start. REQUIRES: is_down().
  std::string describe_down() const;
  // A column with a number; 0 if it is missing.
  std::int64_t figure(std::string_view column) const;
  // The sum of these numbers in a column that is an object.
  std::int64_t sum(std::string_view column, std::initializer_list<std::string_view> keys) const;
  // The lower of the argument "x-KEY" and the policy key KEY. Negative values mean no limit.
  std::optional<std::int64_t> limit(const std::string& key) const;
  // Whether the argument "x-KEY" or the policy key KEY is set.
  bool sets(const std::string& key) const;
  // The argument "x-KEY", or else the policy key KEY.
  std::optional<std::string> text(const std::string& key) const;
  // RabbitMQ's rows can lack the policy without statistics, and for a new queue.
  bool shows_policy() const { return row_.has("effective_policy_definition"); }
  // Whether limit(key) is known to be lower than that of `other`.
  bool is_stricter_than(const QueueFacts& other, const std::string& key) const;
  bool drops_head() const { return text("overflow").value_or("drop-head") == "drop-head"; }

 private:
  JsonFields row_;
  QueueName id_;
  std::vector<std::string> stopped_nodes_;  // of the whole cluster
  bool lacks_majority_ = false;
};

}  // namespace leveret::ctl::migration
