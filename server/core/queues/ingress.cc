#include "server/core/queues/ingress.h"

#include "exchange/content/router_counters.h"
#include "exchange/deduplication_claims.h"
#include "exchange/extra_keys.h"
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
          "router '{}' in vhost '{}' could not route a message of {} bytes, because the rules "
          "exceed the work limit ({} times so far). Simplify or remove the costliest rule, which "
          "binds '{}': {}",
          costly.exchange, vhost.name, request.body.size(), event->count, event->owner,
          event->rule);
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
  request.ignore_delay = request.probe = true;
  std::vector<QueueId> later;
  run_router(loop, vhost, request, &later, routed);
  if (request.mandatory && later.empty()) queues->clear();
}

}  // namespace

Routed route_message(Loop& loop, const VhostView& vhost, MessageSource source,
                     exchange::RouteRequest request, std::vector<QueueId>* queues) {
  loop.assert_home();
  using enum MessageSource;
  if (source == kDelayEnded || source == kBroker) request.ignore_delay = true;
  if (source == kDelayEnded) request.require_all = exchange::requires_all(request.headers);

  Routed routed;
  const exchange::RouteOutcome outcome = run_router(loop, vhost, request, queues, &routed);
  routed.routes_version = vhost.routes->version();
  routed.cacheable = outcome.cacheable && outcome.status == exchange::RouteStatus::kOk;
  routed.delayed = outcome.delayed;
  routed.claims = routes_of(loop).router().take_claims();
  // Nobody learns whether the queues accept a replayed message.
  if (source == kHistoryReplay && routed.claims) routed.claims->decide(!queues->empty());
  const Histories& histories = routes_of(loop).router().histories();
  if (!histories.empty() && source != kHistoryReplay) routed.histories = histories;

  const exchange::RouteTables& tables = vhost.routes->tables();
  if (source == kClient && routed.delayed && (request.mandatory || tables.routers > 0))
    probe_after_delay(loop, vhost, request, queues, &routed);
  // A control queue would refuse the broker's message, and the refusal would come back here.
  if (source == kBroker)
    std::erase_if(*queues, [&tables](const QueueId& id) { return tables.is_control_queue(id); });
  return routed;
}

}  // namespace leveret::server
