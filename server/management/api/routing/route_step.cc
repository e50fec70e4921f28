#include "server/management/api/routing/route_step.h"

#include <algorithm>
#include <cstddef>
#include <span>

#include "exchange/content/rule_advice.h"
#include "exchange/explanation.h"
#include "exchange/types/delayed.h"
#include "exchange/types/routing_slip.h"
#include "exchange/types/slip_headers.h"
#include "server/management/api/definitions/shapes.h"
#include "server/management/api/routing/rule_requests.h"

namespace leveret::server {
namespace {

constexpr std::size_t kMissesShown = 5;

void write_slip(JsonWriter& out, const exchange::RouteRequest& request) {
  out.object("slip", [&] {
    if (const auto error = exchange::check_slip(request.headers)) {
      out.field("error", error->text);
    } else {
      out.field("key", *exchange::slip_key(request))
          .field("is_empty", !exchange::read_slip(request.headers).next_step);
    }
  });
}

}  // namespace

void write_policy_of_key(JsonWriter& out, const config::EffectivePolicy& policy,
                         std::string_view name) {
  const config::EffectiveKey* key = policy.find(name);
  if (key != nullptr && key->policy) out.field("policy", key->policy->name);
}

void write_route_step(JsonWriter& out, const exchange::ExchangeSpec& spec,
                      const config::EffectivePolicy& policy,
                      const std::vector<exchange::Binding>& bindings,
                      const exchange::RouteRequest& request, const IsReached& is_reached) {
  using Verdict = exchange::ExplainedBinding::Verdict;
  const auto reached = [&](const exchange::Binding& it) {
    return is_reached(it.destination, it.to_exchange);
  };
  exchange::RuleCost cost;
  const auto all = exchange::explain_bindings(spec, bindings, request, reached, &cost);
  const auto taken = static_cast<std::size_t>(std::count_if(
      all.begin(), all.end(), [](const auto& it) { return it.verdict == Verdict::kTaken; }));
  const auto write_binding = [&](const exchange::ExplainedBinding& it) {
    write_fields(out, *it.binding);
    if (it.verdict == Verdict::kOutranked) out.field("outranked", true);
  };
  out.field("exchange", spec.name)
      .field("type", exchange::exchange_type_name(spec.type))
      .field("binding_count", all.size());
  if (spec.delay_queue) out.field("delay_ms", exchange::delay_of(request.headers));
  if (routing_type(spec) == exchange::ExchangeType::kRoutingSlip) write_slip(out, request);
  if (is_router(spec)) write_rule_cost(out, cost);
  if (const auto warnings = exchange::advise_on_rules(spec, bindings, request);
      is_router(spec) || !warnings.empty()) {
    out.objects("warnings", warnings, [&](const exchange::RuleAdvice& advice) {
      write_fields(out, *advice.binding);
      out.field("warning", advice.text);
    });
  }
  out.objects("taken", std::span(all).first(taken), write_binding);
  out.objects("near_misses",
              std::span(all).subspan(taken, std::min(all.size() - taken, kMissesShown)),
              write_binding);
  if (taken > 0 || !spec.alternate_exchange) return;
  out.object("alternate", [&] {
    out.field("exchange", spec.alternate_exchange)
        .field("exists", is_reached(*spec.alternate_exchange, /*is_exchange=*/true));
    write_policy_of_key(out, policy, "alternate-exchange");
  });
}

}  // namespace leveret::server
