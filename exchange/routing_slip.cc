#include "exchange/routing_slip.h"

#include <algorithm>
#include <vector>

#include "exchange/match_context.h"
#include "exchange/slip_headers.h"

namespace leveret::exchange {
namespace {

// Returns nothing if the routing key applies.
std::optional<std::string_view> wanted_entry(const Slip& slip, SlipStep step) {
  if (step == SlipStep::kRoutingKey) return std::nullopt;
  return step == SlipStep::kLastDone && slip.last_done ? slip.last_done : slip.next_step;
}

}  // namespace

std::unique_ptr<Matcher> RoutingSlipMatcher::clone() const {
  return std::make_unique<RoutingSlipMatcher>(*this);
}

void RoutingSlipMatcher::match(const RouteRequest& request, MatchContext& context) const {
  const Slip slip = read_slip(request.headers);
  if (!slip.malformed_header.empty()) return;
  const auto entry = wanted_entry(slip, request.slip_step);
  const std::size_t given_before = context.found.given();
  direct_.match({.routing_key = entry.value_or(request.routing_key)}, context);
  // A copy for a CC key does not carry out the step.
  if (entry && request.slip_step == SlipStep::kNext && context.found.given() != given_before) {
    context.took_slip_step = true;
  }
  for (const std::string_view key : request.extra_keys)
    direct_.match({.routing_key = key}, context);
}

std::optional<std::string_view> slip_key(const RouteRequest& request) {
  const Slip slip = read_slip(request.headers);
  if (!slip.malformed_header.empty()) return std::nullopt;
  return wanted_entry(slip, request.slip_step).value_or(request.routing_key);
}

SlipStep step_to_repeat(Router& router, const RouteSnapshot& snapshot, RouteRequest request,
                        std::uint64_t* rule_work) {
  const Slip slip = read_slip(request.headers);
  const auto deaths = request.headers.find("x-death");
  if (slip.next_step || !slip.last_done || !deaths) return SlipStep::kLastDone;
  request.probe = request.ignore_delay = true;
  request.require_all = false;
  request.extra_keys = {};
  const auto queues_of_step = [&](SlipStep step) {
    request.slip_step = step;
    std::vector<QueueId> queues;
    router.route(snapshot, request, &queues);
    *rule_work += router.rule_work();
    std::sort(queues.begin(), queues.end());
    return queues;
  };
  const std::vector<QueueId> of_step = queues_of_step(SlipStep::kLastDone);
  const std::vector<QueueId> of_key = queues_of_step(SlipStep::kRoutingKey);
  // The newest death comes first. It may be that of a queue in which retries wait.
  for (const protocol::FieldValue& death : deaths->array().value_or(protocol::FieldArray())) {
    const auto name = death.table().value_or(protocol::FieldTable()).find("queue");
    const auto queue = name ? snapshot.find_queue(name->payload) : std::nullopt;
    if (!queue) continue;
    if (std::binary_search(of_step.begin(), of_step.end(), *queue)) break;
    if (std::binary_search(of_key.begin(), of_key.end(), *queue)) return SlipStep::kRoutingKey;
  }
  return SlipStep::kLastDone;
}

const TypeDefinition kRoutingSlipType{make_plain<RoutingSlipMatcher>};

}  // namespace leveret::exchange
