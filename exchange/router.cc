#include "exchange/router.h"

#include <algorithm>
#include <random>
#include <utility>

#include "config/model/router_binding.h"
#include "exchange/content/binding_rules.h"
#include "exchange/match_context.h"
#include "exchange/types/delayed.h"
#include "exchange/types/slip_headers.h"
#include "protocol/base/assert.h"

namespace leveret::exchange {
namespace {

enum class Alternates : std::uint8_t { kFollowed, kIgnored };

// False: there is none.
bool visit_alternate(const RouteTables& tables, const Exchange& exchange, MatchContext& context) {
  if (exchange.alternate.empty()) return false;
  const ExchangeSlot* alternate = tables.exchange_slots.find(exchange.alternate.view());
  if (alternate != nullptr) context.found.forward_to(*alternate);
  return alternate != nullptr;
}

// Whether a message that the exchange gives to nobody is left out on purpose. What rules leave out
// is meant for the alternate exchange, even if that is missing.
bool filters(const Exchange& exchange, bool has_met_rule) {
  return has_met_rule || exchange.routes_as == ExchangeType::kRouter ? exchange.alternate.empty()
                                                                     : exchange.is_filter;
}

// Asks the exchanges that are to be visited, and those that they lead to.
RouteOutcome ask_exchanges(const RouteTables& tables, const RouteRequest& request,
                           Alternates alternates, MatchContext& context) {
  RouteOutcome outcome;
  while (const std::optional<ExchangeSlot> slot = context.found.next_exchange()) {
    const Exchange& exchange = **tables.exchanges.find(*slot);
    if (request.visited != nullptr) request.visited->push_back(*slot);
    if (exchange.delay_queue) {
      outcome.cacheable = false;
      if (!request.ignore_delay && delay_of(request.headers) > 0) {
        context.found.add_queue(*exchange.delay_queue);
        outcome.delayed = true;
        continue;
      }
    }
    if (exchange.history) {
      outcome.cacheable = false;
      if (is_remembered(request.headers)) context.histories.push_back(exchange.history);
    }
    const std::size_t given_before = context.found.given();
    exchange.matcher->match(request, context);
    context.keys_only = false;
    const bool has_met_rule = exchange.rules && exchange.rules->match(request, context);
    if (context.fields.budget().exceeded()) break;
    if (has_met_rule || exchange.matcher->looks_beyond_keys()) outcome.cacheable = false;
    if (exchange.info.follows_slip && request.slips_use_alternate)
      visit_alternate(tables, exchange, context);
    // A destination that other exchanges gave already counts: the bindings took the message.
    if (context.found.given() != given_before || alternates == Alternates::kIgnored) continue;
    if (visit_alternate(tables, exchange, context)) continue;
    using enum RouteEvent::Kind;
    context.found.note({*slot, filters(exchange, has_met_rule) ? kFiltered : kUnmatched});
    if (!request.probe) exchange.matcher->note_unroutable();
  }
  outcome.took_slip_step = std::exchange(context.took_slip_step, false);
  return outcome;
}

// `start`: null for the default exchange. Leaves nothing in *queues.
bool all_keys_have_queues(const RouteTables& tables, const ExchangeSlot* start,
                          const RouteRequest& request, MatchContext& context,
                          std::vector<QueueId>* queues) {
  RouteRequest alone = request;
  alone.extra_keys = {};
  alone.visited = nullptr;
  alone.ignore_delay = alone.probe = true;
  const auto has_queue = [&](std::string_view key, bool keys_only) {
    if (start == nullptr) return tables.queues.find(key) != nullptr;
    alone.routing_key = key;
    alone.slip_step = keys_only ? SlipStep::kRoutingKey : request.slip_step;
    context.keys_only = keys_only;
    context.found.visit_exchange(*start);
    ask_exchanges(tables, alone, Alternates::kIgnored, context);
    const bool found = !queues->empty() && !context.fields.budget().exceeded();
    context.found.begin(queues);
    context.histories.clear();
    return found;
  };
  const bool has_step = start != nullptr && (*tables.exchanges.find(*start))->info.follows_slip &&
                        read_slip(request.headers).next_step;
  return ((request.routing_key.empty() && !has_step) || has_queue(request.routing_key, false)) &&
         std::all_of(request.extra_keys.begin(), request.extra_keys.end(),
                     [&](std::string_view key) { return has_queue(key, true); });
}

// The alternate exchange gets the message, and cannot hand it back to the exchange's own bindings.
void divert(const RouteTables& tables, ExchangeSlot start, MatchContext& context) {
  context.found.visit_exchange(start);
  context.found.next_exchange();
  const Exchange& exchange = **tables.exchanges.find(start);
  if (visit_alternate(tables, exchange, context)) return;
  context.found.note({start, RouteEvent::Kind::kUnmatched});
  exchange.matcher->note_unroutable();
}

// Undoes what the exchanges on its way have noted of a message that is not routed after all.
RouteOutcome give_up(MatchContext& context, std::vector<QueueId>* queues) {
  context.found.begin(queues);
  context.histories.clear();
  context.claims.reset();
  context.unread_rules.clear();
  return {.status = RouteStatus::kTooCostly, .cacheable = false};
}

// Keeps the unread rules whose destinations have not got the message. Returns the problem of one.
[[gnu::cold]] ReadProblem keep_missed(MatchContext& context, const std::vector<QueueId>& queues) {
  std::erase_if(context.unread_rules, [&](const UnreadRule& rule) {
    if (rule.recipient == nullptr) return false;
    const Destination& to = rule.recipient->destination;
    if (!to.is_exchange()) return std::ranges::find(queues, to.queue_id()) != queues.end();
    return std::ranges::count(context.found.events(), to.exchange_slot(), &RouteEvent::exchange) >
           0;
  });
  return context.unread_rules.empty() ? ReadProblem::kNone : context.unread_rules.front().problem;
}

}  // namespace

Router::Router() : Router(std::random_device()()) {}
Router::Router(std::uint64_t random_seed) : context_(std::make_unique<MatchContext>()) {
  context_->random = RandomNumbers(random_seed);
}
Router::Router(Router&&) noexcept = default;
Router& Router::operator=(Router&&) noexcept = default;
Router::~Router() = default;

const std::vector<std::shared_ptr<History>>& Router::histories() const {
  return context_->histories;
}

void Router::shrink() {
  context_->fields.shrink();
}

void Router::forget_histories() {
  context_->histories.clear();
}

std::shared_ptr<DeduplicationClaims> Router::take_claims() {
  return std::move(context_->claims);
}

const RouteEvents& Router::events() const {
  return context_->found.events();
}

const std::vector<UnreadRule>& Router::unread_rules() const {
  return context_->unread_rules;
}

std::uint64_t Router::rule_work() const {
  return context_->fields.budget().spent();
}

CostlyRule Router::costly_rule() const {
  using Step = MatchContext::CostlyStep;
  std::vector<Step> steps = context_->costly_steps;
  LEVERET_ASSERT(!steps.empty());
  // The last step of each rule gets the sum of its steps.
  std::ranges::sort(steps, {}, &Step::recipient);
  for (std::size_t i = 1; i < steps.size(); ++i) {
    if (steps[i].recipient == steps[i - 1].recipient) steps[i].work += steps[i - 1].work;
  }
  const Step costliest = std::ranges::max(steps, {}, &Step::work);
  const protocol::FieldTable arguments(costliest.recipient->arguments.view());
  return {costliest.exchange, costliest.recipient->destination_name.view(),
          arguments.get(config::kRuleArgument).payload, costliest.counters};
}

RouteOutcome Router::route(const RouteSnapshot& snapshot, const RouteRequest& request,
                           std::vector<QueueId>* queues) {
  const RouteTables& tables = snapshot.tables();
  MatchContext& context = *context_;
  context.begin(queues, request.work_max);
  const ExchangeSlot* start = nullptr;
  if (!request.exchange.empty()) {
    start = tables.exchange_slots.find(request.exchange);
    if (start == nullptr) return {.status = RouteStatus::kNoExchange};
  }
  if (request.require_all && !all_keys_have_queues(tables, start, request, context, queues)) {
    if (context.fields.budget().exceeded()) return give_up(context, queues);
    if (start != nullptr && !request.mandatory) divert(tables, *start, context);
    if (start != nullptr && request.mandatory)
      context.found.note({*start, RouteEvent::Kind::kUnmatched});
  } else if (start != nullptr) {
    context.found.visit_exchange(*start);
  } else {
    for_each_key(request, [&](std::string_view key) {
      if (const QueueId* id = tables.queues.find(key)) context.found.add_queue(*id);
    });
  }
  RouteOutcome outcome = ask_exchanges(tables, request, Alternates::kFollowed, context);
  if (context.fields.budget().exceeded()) return give_up(context, queues);
  if (!context.unread_rules.empty()) [[unlikely]]
    outcome.read_problem = keep_missed(context, *queues);
  outcome.to_control_queue =
      tables.control_queues && std::any_of(queues->begin(), queues->end(), [&](const QueueId& id) {
        return tables.is_control_queue(id);
      });
  if (request.require_all || outcome.to_control_queue) outcome.cacheable = false;
  return outcome;
}

}  // namespace leveret::exchange
