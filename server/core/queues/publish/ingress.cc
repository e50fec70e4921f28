#include "server/core/queues/publish/ingress.h"

#include <algorithm>
#include <set>

#include "exchange/content/recipient.h"
#include "exchange/content/router_counters.h"
#include "exchange/extra_keys.h"
#include "exchange/types/deduplication_claims.h"
#include "exchange/types/routing_slip.h"
#include "queue/message/message_editor.h"
#include "server/core/queues/dead_letters/death_history.h"
#include "server/core/queues/discards/discards.h"
#include "server/core/queues/home_queues.h"
#include "server/core/queues/inspection/tail.h"
#include "server/core/queues/publish/publishing.h"
#include "server/runtime/process/log_area.h"

namespace leveret::server {
namespace {

void report_costly_rule(Loop& loop, const VhostView& vhost, const exchange::RouteRequest& request) {
  const exchange::CostlyRule costly = routes_of(loop).router().costly_rule();
  if (costly.counters == nullptr) return;
  const auto event = costly.counters->costly_rule.note(costly.destination, costly.rule, loop.now());
  if (!event) return;
  log_of(LogArea::kQueue)
      .warn(
          "exchange '{}' in vhost '{}' could not route a message of {} bytes, because the rules "
          "exceed the work limit ({} times so far). Simplify or remove the costliest rule, which "
          "binds '{}': {}",
          costly.exchange, vhost.name, request.body.size(), event->count, event->owner,
          event->rule);
}

[[gnu::cold]] void count_unread_rules(Loop& loop, const VhostView& vhost) {
  for (const auto& [source, recipient, problem] : routes_of(loop).router().unread_rules()) {
    vhost.tallies->rule_misses(source).add(
        recipient == nullptr ? "" : recipient->destination_name.view(), problem, loop.now());
  }
}

// Adds the result to *routed.
exchange::RouteOutcome run_router(Loop& loop, const VhostView& vhost,
                                  const exchange::RouteRequest& request,
                                  std::vector<QueueId>* queues, Routed* routed) {
  exchange::Router& router = routes_of(loop).router();
  const exchange::RouteOutcome outcome = router.route(*vhost.routes, request, queues);
  routed->too_costly = outcome.status == exchange::RouteStatus::kTooCostly;
  routed->rule_work += router.rule_work();
  routed->to_control_queue |= outcome.to_control_queue;
  if (routed->too_costly && request.work_max == config::rule::kMessageWorkMax)
    report_costly_rule(loop, vhost, request);
  return outcome;
}

// A client is told now what would go wrong when the delay is over.
void probe_after_delay(Loop& loop, const VhostView& vhost, exchange::RouteRequest request,
                       std::vector<QueueId>* queues, Routed* routed) {
  const exchange::RouteTables& tables = vhost.routes->tables();
  const std::set<QueueId>* capped = queues_of(loop).waiting_queues().capped_in(vhost.name);
  if (!request.mandatory && tables.routers + tables.extra_rules == 0 && capped == nullptr) return;
  request.ignore_delay = request.probe = true;
  std::vector<QueueId> later;
  run_router(loop, vhost, request, &later, routed);
  if (request.mandatory && later.empty()) queues->clear();
  if (capped == nullptr ||
      std::ranges::none_of(later, [capped](const QueueId& id) { return capped->contains(id); }))
    return;
  // The queues that get the message without a delay are in both lists, and the delay queues are
  // not.
  std::ranges::sort(later);
  std::erase_if(*queues, [&](const QueueId& id) { return !std::ranges::binary_search(later, id); });
  if (request.require_all) queues->clear();
  routed->refused = true;
}

// Returns the queues of a dead letter, sorted, if all of them would be cycles. Otherwise nothing.
std::vector<QueueId> find_only_cycles(Loop& loop, const VhostView& vhost,
                                      exchange::RouteRequest request, Routed* routed) {
  std::vector<QueueId> cycles;
  for (const std::string_view name : cycle_queues(request.headers, request.own_deaths)) {
    if (const auto id = vhost.routes->find_queue(name)) cycles.push_back(*id);
  }
  if (cycles.empty()) return {};
  request.probe = true;
  std::vector<QueueId> queues;
  exchange::Router& router = routes_of(loop).router();
  router.route(*vhost.routes, request, &queues);
  routed->rule_work += router.rule_work();
  std::ranges::sort(cycles);
  std::ranges::sort(queues);
  if (!std::ranges::includes(cycles, queues)) queues.clear();
  return queues;
}

// A routing slip sends a dead letter back to its step. If that would be a cycle, the alternate
// exchange gets the letter instead.
exchange::RouteOutcome route_around_cycles(Loop& loop, const VhostView& vhost,
                                           exchange::RouteRequest request,
                                           std::vector<QueueId>* queues, Routed* routed) {
  const std::vector<QueueId> cycles = find_only_cycles(loop, vhost, request, routed);
  request.slips_use_alternate = !cycles.empty();
  const exchange::RouteOutcome outcome = run_router(loop, vhost, request, queues, routed);
  if (queues->size() > cycles.size())
    std::erase_if(*queues,
                  [&](const QueueId& id) { return std::ranges::binary_search(cycles, id); });
  return outcome;
}

bool all_store_everything(const VhostView& vhost, const std::vector<QueueId>& queues) {
  const auto& storing = vhost.routes->tables().storing_queues;
  return std::ranges::all_of(queues,
                             [&](const QueueId& id) { return storing.find(id) != nullptr; });
}

// A publish always takes the next step of its slip. A delay does not change what a message is.
bool is_publish(MessageSource source, protocol::FieldTable headers) {
  return source == MessageSource::kClient ||
         (source == MessageSource::kDelayEnded && !headers.find(exchange::kSlipRetryHeader));
}

// Only a publish to the slip exchange itself gets its old key back. On a topic exchange, the
// headers would let a publisher choose a key that its topic permissions forbid.
bool restores_slip_key(const VhostView& vhost, const exchange::RouteRequest& request) {
  if (!request.headers.find(exchange::kSlipDestinationHeader)) return false;
  const auto start = vhost.routes->find_exchange(request.exchange);
  return start && start->follows_slip;
}

exchange::SlipChange slip_change_after(const VhostView& vhost, MessageSource source,
                                       const exchange::RouteRequest& request,
                                       const exchange::RouteOutcome& outcome) {
  using exchange::SlipChange;
  const protocol::FieldTable headers = request.headers;
  if (is_publish(source, headers) && restores_slip_key(vhost, request))
    return outcome.took_slip_step ? SlipChange::kAdvanceAndRestoreKey : SlipChange::kRestoreKey;
  if (outcome.took_slip_step) return SlipChange::kAdvance;
  if (is_publish(source, headers)) return SlipChange::kNone;
  if (source == MessageSource::kDelayEnded) return SlipChange::kUnmarkRetry;
  return outcome.delayed && headers.find(exchange::kSlipHeader) ? SlipChange::kMarkRetry
                                                                : SlipChange::kNone;
}

}  // namespace

exchange::RouteRequest route_request_of(const queue::Message& message, std::string_view exchange) {
  return {.exchange = exchange,
          .routing_key = message.routing_key(),
          .headers = headers_of(message),
          .properties = message.properties(),
          .body = message.body(),
          .trailer = message.trailer()};
}

queue::MessageRef with_changed_slip(const queue::Message& message, exchange::SlipChange change) {
  queue::MessageEditor properties(message);
  std::string_view key = message.routing_key();
  if (restores_key(change)) key = exchange::slip_destination(*properties.headers, key);
  const std::string headers = exchange::change_slip(*properties.headers, change);
  properties.headers = protocol::FieldTable(headers);
  return properties.build({.routing_key = key, .verified_sender = message.has_verified_sender()});
}

Routed route_message(Loop& loop, const VhostView& vhost, MessageSource source,
                     exchange::RouteRequest request, std::vector<QueueId>* queues) {
  loop.assert_home();
  using enum MessageSource;
  const bool is_counted = source == kClientAgain;
  if (is_counted) source = kClient;
  if (source == kDelayEnded || source == kBroker) request.ignore_delay = true;
  if (source == kDelayEnded) request.require_all = exchange::requires_all(request.headers);
  request.forwarded = source == kDeadLetter || source == kDelayEnded;
  // A letter that its queue keeps is routed by a probe. As a duplicate it would stay for ever.
  if (source == kDeadLetter && request.probe) request.deduplicate_later = true;

  Routed routed;
  const bool has_slips = vhost.routes->tables().slip_exchanges > 0;
  if (has_slips && !is_publish(source, request.headers)) {
    request.slip_step =
        step_to_repeat(routes_of(loop).router(), *vhost.routes, request, &routed.rule_work);
  } else if (has_slips && restores_slip_key(vhost, request)) {
    request.routing_key = exchange::slip_destination(request.headers, request.routing_key);
  }
  const exchange::RouteOutcome outcome =
      has_slips && source == kDeadLetter
          ? route_around_cycles(loop, vhost, request, queues, &routed)
          : run_router(loop, vhost, request, queues, &routed);
  if (const auto& events = routes_of(loop).router().events(); !events.empty()) [[unlikely]] {
    // A message that a rule could not read is lost, and was not left out on purpose.
    routed.read_problem = outcome.read_problem;
    routed.filtered = routed.read_problem == exchange::ReadProblem::kNone && is_filtered(events);
    if (routed.filtered && !request.probe) routes_of(loop).offer_sample(vhost, request);
    if (!request.probe && !is_counted) vhost.tallies->count(*vhost.routes, events);
  }
  if (outcome.read_problem != exchange::ReadProblem::kNone && !is_counted) [[unlikely]] {
    // The probe for a kept dead letter is its real route.
    if (!request.probe || source == kDeadLetter) count_unread_rules(loop, vhost);
  }
  routed.routes_version = vhost.routes->version();
  routed.cacheable = outcome.cacheable && outcome.status == exchange::RouteStatus::kOk;
  if (vhost.observers && !is_counted) [[unlikely]] {
    const bool is_tailed = show_to_tails(loop, vhost, request, *queues);
    // The messages of a cached route would not come here.
    if (is_tailed || vhost.routes->tables().tracing) routed.cacheable = false;
  }
  routed.delayed = outcome.delayed;
  routed.claims = routes_of(loop).router().take_claims();
  routed.duplicate = routed.claims && routed.claims->is_duplicate();
  if (routed.claims && all_store_everything(vhost, *queues)) routed.claims->note_durable();
  // Nobody learns whether the queues accept a replayed message.
  if (source == kHistoryReplay && routed.claims) routed.claims->decide(!queues->empty());
  const auto& histories = routes_of(loop).router().histories();
  if (!histories.empty()) [[unlikely]] {
    if (source != kHistoryReplay) routed.histories.assign(histories.begin(), histories.end());
    routes_of(loop).router().forget_histories();
  }

  const exchange::RouteTables& tables = vhost.routes->tables();
  if (source == kClient && routed.delayed) probe_after_delay(loop, vhost, request, queues, &routed);
  // A control queue would refuse the broker's message, and the refusal would come back here.
  if (source == kBroker)
    std::erase_if(*queues, [&tables](const QueueId& id) { return tables.is_control_queue(id); });
  // A message without a queue may be returned, and the publisher must be able to send it again.
  if (has_slips && !queues->empty())
    routed.slip_change = slip_change_after(vhost, source, request, outcome);
  return routed;
}

void refuse_delayed(const VhostView& vhost, std::string_view exchange, std::uint64_t seq,
                    Published* result) {
  result->refused = true;
  if (seq != 0) return;
  discard(vhost, exchange,
          {.reason = DiscardReason::kOverflow,
           .because = "the queue that would get them after their delay was full, and the "
                      "publisher does not use confirms",
           .can_be_kept = false});
}

}  // namespace leveret::server
