#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "config/model/access.h"
#include "config/rule/expression.h"
#include "server/core/queues/publish/loop_routes.h"

namespace leveret::server {

// A message as a tail shows it. It keeps no reference to the message.
struct TailSample {
  static constexpr std::size_t kBodyBytesMax = 4096;
  static constexpr std::size_t kQueueNamesMax = 100;

  std::int64_t wall_ms = 0;
  std::string exchange;  // to which it was published
  std::string routing_key;
  std::string properties;
  std::string body_start;
  std::uint64_t body_bytes = 0;
  std::vector<std::string> queues;  // sorted
  std::size_t queue_count = 0;      // also those beyond kQueueNamesMax
  bool delayed = false;             // an x-delayed-message exchange keeps it
  bool has_topic = false;           // topic permissions apply to the routing key
};

// Takes samples of the messages that pass one exchange.
//
// All loops draw on one allowance of bytes and of work, without a lock, and send their samples to
// the control loop. When the allowance is used up, the tail skips messages and lets their routes be
// cached, so publishers return to the fast path until renew().
class Tail : public std::enable_shared_from_this<Tail> {
 public:
  struct Filter {
    std::string exchange;
    std::shared_ptr<const config::rule::Expression> rule = {};  // null: all messages
    // For topic permissions. Any thread must be able to use them. Null: the reader checks them.
    std::shared_ptr<const config::Rights> rights = {};
  };

  explicit Tail(Filter filter) : filter_(std::move(filter)) {}

  const std::string& exchange_name() const { return filter_.exchange; }

  // On the loop that has just routed the message. Returns true if the tail also wants the next
  // message of the same route.
  bool offer(Loop& loop, const VhostView& vhost, const exchange::RouteRequest& request,
             const std::vector<QueueId>& queues);

  // The following are for the control loop.

  // Replaces the allowance. `work` is in the units of config::rule::WorkBudget. Returns true if
  // messages were skipped since the last call. The caller must then invalidate the cached routes.
  bool renew(std::int64_t bytes, std::int64_t work);
  std::vector<TailSample> take_samples() { return std::exchange(samples_, {}); }

 private:
  bool passes_rule(const VhostView& vhost, const exchange::RouteRequest& request,
                   std::int64_t work_max);

  const Filter filter_;
  std::atomic<std::int64_t> bytes_left_{0};
  std::atomic<std::int64_t> work_left_{0};
  std::atomic<bool> skipped_{false};
  std::vector<TailSample> samples_;
};

// Calls Tail::offer() for each tail of the vhost, and returns true if one of them does.
// REQUIRES: the vhost has observers, and the loop has routed no other message since this one.
bool show_to_tails(Loop& loop, const VhostView& vhost, const exchange::RouteRequest& request,
                   const std::vector<QueueId>& queues);

}  // namespace leveret::server
