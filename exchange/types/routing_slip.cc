#include "exchange/types/routing_slip.h"

#include <algorithm>
#include <vector>

#include "exchange/match_context.h"
#include "exchange/route_tables.h"
#include "exchange/types/slip_headers.h"

namespace leveret::exchange {
namespace {

// Returns nothing if the routing key applies.
std::optional<std::string_view> wanted_entry(const Slip& slip, SlipStep step) {
  if (step == SlipStep::kRoutingKey) return std::nullopt;
  return step == SlipStep::kLastDone && slip.last_done ? slip.last_done : slip.next_step;
}

std::string_view death_field(const protocol::FieldValue& death, std::string_view name) {
  return death.entries().get(name).payload;
}

// Returns the alternate exchange of the slip exchange through which the message had come before its
// oldest death, or an empty name.
std::string_view alternate_before(const RouteSnapshot& snapshot, protocol::FieldArray deaths) {
  std::string_view name;
  for (const protocol::FieldValue& death : deaths) name = death_field(death, "exchange");
  const Exchange* source = snapshot.tables().find_exchange(name);
  return source != nullptr && source->info.follows_slip ? source->alternate.view() : "";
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
  if (request.slip_step != SlipStep::kExtraKeysOnly) {
    direct_.match(
        {.routing_key = entry ? *entry : slip_destination(request.headers, request.routing_key)},
        context);
  }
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
  return wanted_entry(slip, request.slip_step)
      .value_or(slip_destination(request.headers, request.routing_key));
}

SlipStep step_to_repeat(Router& router, const RouteSnapshot& snapshot, RouteRequest request,
                        std::uint64_t* rule_work) {
  const Slip slip = read_slip(request.headers);
  if (!slip.last_done) return SlipStep::kNext;
  const auto deaths = request.headers.get("x-death").array();
  if (!deaths) return SlipStep::kLastDone;
  request.probe = request.ignore_delay = true;
  request.require_all = false;
  const auto queues_of_step = [&](SlipStep step) {
    request.slip_step = step;
    std::vector<QueueId> queues;
    router.route(snapshot, request, &queues);
    *rule_work += router.rule_work();
    std::sort(queues.begin(), queues.end());
    return queues;
  };
  std::vector<QueueId> of_copies;
  if (!request.extra_keys.empty()) of_copies = queues_of_step(SlipStep::kExtraKeysOnly);
  request.extra_keys = {};
  const std::vector<QueueId> of_step = queues_of_step(SlipStep::kLastDone);
  std::vector<QueueId> of_key;
  if (!slip.next_step) of_key = queues_of_step(SlipStep::kRoutingKey);
  std::vector<QueueId> of_alternate;
  request.exchange = alternate_before(snapshot, *deaths);
  if (!request.exchange.empty()) of_alternate = queues_of_step(SlipStep::kNext);

  // The newest death comes first. It may be that of a queue in which retries wait.
  bool was_unroutable = false;
  for (const protocol::FieldValue& death : *deaths) {
    const auto queue = snapshot.find_queue(death_field(death, "queue"));
    const auto is_among = [&queue](const std::vector<QueueId>& queues) {
      return queue && std::binary_search(queues.begin(), queues.end(), *queue);
    };
    if (is_among(of_step)) return SlipStep::kLastDone;
    if (is_among(of_key)) return SlipStep::kRoutingKey;
    was_unroutable = is_among(of_alternate);
    if (!was_unroutable && is_among(of_copies)) return SlipStep::kExtraKeysOnly;
  }
  return was_unroutable ? SlipStep::kNext : SlipStep::kLastDone;
}

std::optional<std::string> keep_slip_destination(const RouteSnapshot& snapshot,
                                                 const RouteRequest& dead, std::string_view new_key,
                                                 bool has_expired) {
  if (snapshot.tables().slip_exchanges == 0 || new_key == dead.routing_key ||
      !read_slip(dead.headers).last_done)
    return std::nullopt;
  // If a worker has published the message to a waiting queue, the old key only names that queue.
  const auto source = snapshot.find_exchange(dead.exchange);
  if (has_expired && !(source && source->follows_slip) &&
      !dead.headers.find(kSlipDestinationHeader))
    return std::nullopt;
  return with_slip_destination(dead.headers, dead.routing_key, new_key);
}

const TypeDefinition kRoutingSlipType{make_plain<RoutingSlipMatcher>};

}  // namespace leveret::exchange
