#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include "exchange/router.h"
#include "exchange/types/slip_headers.h"
#include "queue/message/message.h"
#include "server/core/queues/publish/loop_routes.h"
#include "server/core/queues/publish/message_history.h"

// Every message enters routing through route_message().
namespace leveret::server {

struct Published;

enum class MessageSource : std::uint8_t {
  kClient,
  kClientAgain,  // a client's message that was routed and counted before
  kDeadLetter,
  kDelayEnded,     // a message that an x-delayed-message exchange has kept
  kHistoryReplay,  // a message that an x-recent-history exchange gives to a new binding
  kBroker,         // a message that the broker has made. It is not delayed and controls no router.
};

// Returns a copy of the message with the changed slip.
queue::MessageRef with_changed_slip(const queue::Message& message, exchange::SlipChange change);

// What routing has found out about a message, apart from its queues.
struct Routed {
  // Replaces *message by a copy if its routing slip must change. To be called before remember().
  void update_slip(queue::MessageRef* message) const {
    if (slip_change != exchange::SlipChange::kNone) [[unlikely]]
      *message = with_changed_slip(**message, slip_change);
  }
  // Stores the message in the x-recent-history exchanges that it has passed. To be called once it
  // is certain that the message is published.
  void remember(const queue::MessageRef& message) const {
    if (!histories.empty()) server::remember(histories, message, routes_version);
  }
  // For a route from a cache, which has none of these special cases.
  void reset() {
    slip_change = exchange::SlipChange::kNone;
    histories.clear();
    rule_work = 0;
    read_problem = exchange::ReadProblem::kNone;
    too_costly = delayed = to_control_queue = filtered = duplicate = refused = false;
  }

  exchange::SlipChange slip_change = exchange::SlipChange::kNone;
  Histories histories;
  std::uint64_t routes_version = 0;
  std::uint64_t rule_work = 0;  // that content rules have spent
  // The rules have exceeded the work limit. There are no queues, but the message is not unroutable.
  bool too_costly = false;
  // For these four, see exchange::RouteOutcome.
  bool cacheable = false;
  bool delayed = false;
  bool to_control_queue = false;
  exchange::ReadProblem read_problem = exchange::ReadProblem::kNone;
  bool filtered = false;   // see is_filtered()
  bool duplicate = false;  // a deduplicating exchange has left the message out
  // It is not delayed, because it would then go to a queue at its operator's cap.
  bool refused = false;
  // Null unless the message has met a deduplicating exchange. The publishing code passes
  // them on. If they are dropped instead, the exchange does not remember the message.
  std::shared_ptr<exchange::DeduplicationClaims> claims;
};

// What exchanges and rules see of a message, without CC keys. It points into both arguments.
exchange::RouteRequest route_request_of(const queue::Message& message, std::string_view exchange);

// Replaces *queues with the destinations of the message, by the rules for its source. Permissions
// are the caller's concern. A rule that exceeds the full work limit is logged. Unless the request
// is a probe, the events of the route are counted. Not for the control loop.
Routed route_message(Loop& loop, const VhostView& vhost, MessageSource source,
                     exchange::RouteRequest request, std::vector<QueueId>* queues);

// Completes the result of a message with Routed::refused. `seq`: as in publish_to_queues().
[[gnu::cold]] void refuse_delayed(const VhostView& vhost, std::string_view exchange,
                                  std::uint64_t seq, Published* result);

}  // namespace leveret::server
