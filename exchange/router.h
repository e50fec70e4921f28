#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string_view>
#include <vector>

#include "config/rule/read_problem.h"
#include "config/rule/work_budget.h"
#include "exchange/route_event.h"
#include "exchange/route_snapshot.h"
#include "protocol/field_table.h"

namespace leveret::exchange {

class DeduplicationClaims;
struct MatchContext;
struct Recipient;
struct RouterCounters;

using config::rule::ReadProblem;

// The key by which x-routing-slip exchanges route. Where an entry is missing, the next line
// applies.
enum class SlipStep : std::uint8_t {
  kLastDone,  // The last entry of x-routing-slip-done, for a message that repeats its step.
  kNext,      // The first entry of x-routing-slip.
  kRoutingKey,
  kExtraKeysOnly,  // For a CC copy, which takes no part in the slip.
};

struct RouteRequest {
  std::string_view exchange = {};
  std::string_view routing_key = {};
  // CC and BCC: more keys for the same exchange.
  std::span<const std::string_view> extra_keys = {};
  // The message's headers; only looked at by exchanges that route by them.
  protocol::FieldTable headers = {};
  // Flags and list of the message's properties, or empty; only read by exchanges that route by
  // them.
  std::string_view properties = {};
  std::string_view body = {};
  // Where the message goes once its delay is over, or if it had none.
  bool ignore_delay = false;
  // Where the message would go: no exchange remembers that it was there.
  bool probe = false;
  // x-require-all: unless the routing key, if there is one, and each extra key lead to a queue, the
  // message goes to the alternate exchange alone, and if it is mandatory not even there.
  bool require_all = false;
  bool mandatory = false;
  SlipStep slip_step = SlipStep::kNext;
  // Gets the exchanges that were asked, unless it is null.
  std::vector<ExchangeSlot>* visited = nullptr;
  // What the rules of all x-routers on its way may spend together.
  std::uint64_t work_max = config::rule::kMessageWorkMax;
  // Deduplicating exchanges let the message pass and claim nothing. If take_claims() is not null
  // afterwards, the caller routes the message again before it publishes it.
  bool deduplicate_later = false;
  // The message comes out of a queue, as a dead letter or after its delay.
  bool forwarded = false;
  // Routing-slip exchanges pass the message to their alternate exchange even if a binding matches.
  bool slips_use_alternate = false;
  // So many of the newest x-death entries can form a cycle. UINT8_MAX: all of them.
  std::uint8_t own_deaths = 0;
  // The original sections of an AMQP 1.0 message; see protocol/amqp10/stored_form.h.
  std::string_view trailer = {};
};

enum class RouteStatus : std::uint8_t {
  kOk,
  kNoExchange,
  // The rules have exceeded work_max, so it is not known where the message belongs. There are no
  // queues, and no exchange remembers the message. The caller must not treat it as unroutable.
  kTooCostly,
};

// The binding whose rule has cost the most for one message. Views into the snapshot.
struct CostlyRule {
  std::string_view exchange;
  std::string_view destination;
  std::string_view rule;
  RouterCounters* counters = nullptr;  // of the exchange; null: nobody counts
};

// A binding whose rule could not read a message, and whose destination has not got it in another
// way. It points into the snapshot.
struct UnreadRule {
  std::string_view exchange;
  const Recipient* recipient;  // Null for the rules that were too many to examine.
  ReadProblem problem;
};

struct RouteOutcome {
  RouteStatus status = RouteStatus::kOk;
  // The same exchange, key and extra keys give the same queues under this snapshot whatever else
  // the message has: the caller may cache them.
  bool cacheable = true;
  // An x-delayed-message keeps it for now.
  bool delayed = false;
  // A binding of an x-routing-slip exchange has matched the next step of the message's slip.
  bool took_slip_step = false;
  // One of the queues is a router's control queue.
  bool to_control_queue = false;
  // That of one of Router::unread_rules(), if there are any.
  ReadProblem read_problem = ReadProblem::kNone;
};

// Finds the queues a message goes to: bindings, exchange-to-exchange bindings, alternate exchanges.
//
// One a loop; keeps its working memory between calls, so that a route allocates nothing once warm.
// No recursion: exchange graphs and keys of any shape need bounded stack, and time bounded by the
// exchanges, bindings and words they involve.
class Router {
 public:
  Router();
  // For tests: exchanges that choose at random choose the same after the same seed.
  explicit Router(std::uint64_t random_seed);
  Router(Router&&) noexcept;
  Router& operator=(Router&&) noexcept;
  ~Router();

  // Replaces *queues with every destination once, in no particular order. Ids only: whether a queue
  // still exists is for its home loop to say.
  RouteOutcome route(const RouteSnapshot& snapshot, const RouteRequest& request,
                     std::vector<QueueId>* queues);
  // Those that are to remember the message of the last route().
  const std::vector<std::shared_ptr<History>>& histories() const;
  // Lets go of them, so that an idle router does not keep the history of a deleted exchange.
  void forget_histories();
  // Frees the working memory that a large message has left. Only route() may follow.
  void shrink();
  // What the message of the last route() has found in deduplicating exchanges; null if it has met
  // none. Claims that nobody takes are released by the next route().
  std::shared_ptr<DeduplicationClaims> take_claims();
  // The events of the last route().
  const RouteEvents& events() const;
  // Of the last route(). Their number is limited, and each exchange lists a destination once.
  const std::vector<UnreadRule>& unread_rules() const;
  // What rules have spent in the last route().
  std::uint64_t rule_work() const;
  // REQUIRES: the last route() was kTooCostly, and its snapshot is still alive.
  CostlyRule costly_rule() const;

 private:
  std::unique_ptr<MatchContext> context_;
};

}  // namespace leveret::exchange
