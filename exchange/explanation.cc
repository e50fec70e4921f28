#include "exchange/explanation.h"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>

#include "exchange/content/content_matcher.h"
#include "exchange/route_builder.h"
#include "exchange/types/delayed.h"
#include "exchange/types/routing_slip.h"
#include "protocol/base/spelling.h"
#include "protocol/base/words.h"

namespace leveret::exchange {
namespace {

// Asks the exchange's own matcher, with a queue for each binding, so nothing of it is written
// twice.
std::vector<bool> matching_bindings(const ExchangeSpec& spec, const std::vector<Binding>& bindings,
                                    const RouteRequest& request, RuleCost* cost = nullptr) {
  RouteBuilder trial;
  trial.put_exchange(spec);
  // A rule can read the name of the exchange that the message was published to.
  if (request.exchange != spec.name) {
    trial.put_exchange({.name = std::string(request.exchange), .type = ExchangeType::kFanout});
    trial.bind({std::string(request.exchange), spec.name, /*to_exchange=*/true});
  }
  for (std::uint32_t i = 0; i < bindings.size(); ++i) {
    Binding binding = bindings[i];
    binding.destination = std::to_string(i);
    binding.to_exchange = false;
    trial.put_queue(binding.destination, {i, 1, 0});
    trial.bind(binding);
  }
  std::vector<QueueId> queues;
  const RouteSnapshotRef routes = trial.snapshot();
  Router().route(*routes, request, &queues);
  if (const auto* router = ContentMatcher::find(*routes, spec.name); router && cost) {
    *cost = router->cost(&request);
    for (Binding& binding : cost->unindexed) binding = bindings[std::stoul(binding.destination)];
  }
  std::vector<bool> matches(bindings.size());
  for (const QueueId& queue : queues) matches[queue.index] = true;
  return matches;
}

std::size_t miss_distance(ExchangeType type, const Binding& binding, const RouteRequest& request) {
  if (type == ExchangeType::kHeaders) {
    std::size_t differing = 0;
    for (const auto& [name, value] : protocol::FieldTable(binding.arguments)) {
      const auto given = request.headers.find(name);
      if (!name.starts_with("x-") && (!given || !protocol::equivalent(*given, value))) ++differing;
    }
    return differing;
  }
  if (type == ExchangeType::kRoutingSlip) {
    return edit_distance(binding.routing_key, slip_key(request).value_or(""));
  }
  if (!has_topics(type)) return edit_distance(binding.routing_key, request.routing_key);
  std::vector<std::string> pattern = split_words(binding.routing_key, "./");
  std::vector<std::string> key = split_words(request.routing_key, "./");
  pattern.resize(std::max(pattern.size(), key.size()));
  key.resize(pattern.size());
  std::size_t letters = 0;
  for (std::size_t i = 0; i < pattern.size() && pattern[i] != "#"; ++i) {
    if (pattern[i] != "*" && pattern[i] != "+") letters += edit_distance(pattern[i], key[i]);
  }
  return letters;
}

}  // namespace

std::vector<ExplainedBinding> explain_bindings(const ExchangeSpec& exchange,
                                               const std::vector<Binding>& bindings,
                                               RouteRequest request,
                                               const std::function<bool(const Binding&)>& reached,
                                               RuleCost* cost) {
  using Verdict = ExplainedBinding::Verdict;
  ExchangeSpec spec{.name = exchange.name,
                    .type = routing_type(exchange),
                    .router = exchange.router,
                    .counters = std::make_shared<RouterCounters>()};
  if ((!is_router(spec) && !takes_extra_rules(spec.type)) || request.exchange.empty())
    request.exchange = exchange.name;
  request.require_all = false;
  request.visited = nullptr;
  const bool compares = has_topics(spec.type) || takes_extra_rules(spec.type) || is_router(spec) ||
                        spec.type == ExchangeType::kRoutingSlip;
  // Only the real router knows whose turn it is.
  const bool shares = spec.router.conflict == config::Conflict::kShare;
  if (shares) spec.router.conflict = config::Conflict::kAll;
  const std::vector<bool> wins = compares ? matching_bindings(spec, bindings, request, cost)
                                          : std::vector(bindings.size(), true);
  spec.router.conflict = config::RouterSettings().conflict;
  const std::vector<bool> holds =
      spec.router == exchange.router ? wins : matching_bindings(spec, bindings, request);
  std::vector<ExplainedBinding> all;
  for (std::size_t i = 0; i < bindings.size(); ++i) {
    const Verdict verdict = wins[i] && reached(bindings[i])    ? Verdict::kTaken
                            : holds[i] && (shares || !wins[i]) ? Verdict::kOutranked
                                                               : Verdict::kMissed;
    all.push_back(
        {&bindings[i], verdict, holds[i] ? 0 : miss_distance(spec.type, bindings[i], request)});
  }
  std::stable_sort(all.begin(), all.end(), [](const auto& a, const auto& b) {
    return std::pair(a.verdict, a.distance) < std::pair(b.verdict, b.distance);
  });
  return all;
}

}  // namespace leveret::exchange
