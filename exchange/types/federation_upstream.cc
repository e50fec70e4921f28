#include "exchange/types/federation_upstream.h"

#include "exchange/match_context.h"

namespace leveret::exchange {

bool HopLimit::allows(protocol::FieldTable headers) const {
  std::int64_t count = 0;
  for (const protocol::FieldValue& hop : headers.get("x-received-from").items()) {
    if (++count >= max_hops) return false;
    const protocol::FieldTable from = hop.entries();
    if (downstream_name && from.get("cluster-name").string() == downstream_name &&
        (!downstream_vhost || from.get("vhost").string() == downstream_vhost)) {
      return false;
    }
  }
  return true;
}

FederationUpstreamMatcher::FederationUpstreamMatcher(protocol::FieldTable arguments) {
  limit_.max_hops = arguments.integer_or("x-max-hops", 1);
  limit_.downstream_name = arguments.get("x-downstream-name").string();
  limit_.downstream_vhost = arguments.get("x-downstream-vhost").string();
}

std::unique_ptr<Matcher> FederationUpstreamMatcher::clone() const {
  return std::make_unique<FederationUpstreamMatcher>(*this);
}

void FederationUpstreamMatcher::match(const RouteRequest& request, MatchContext& context) const {
  if (limit_.allows(request.headers)) context.found.add(destinations_);
}

const TypeDefinition kFederationUpstreamType{
    [](const ExchangeSpec& spec) -> std::unique_ptr<Matcher> {
      return std::make_unique<FederationUpstreamMatcher>(protocol::FieldTable(spec.arguments));
    },
};

}  // namespace leveret::exchange
