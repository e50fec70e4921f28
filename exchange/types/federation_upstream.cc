#include "exchange/types/federation_upstream.h"

#include <string_view>

#include "exchange/match_context.h"

namespace leveret::exchange {
namespace {

protocol::FieldValue hop_field(protocol::FieldTable table, std::string_view name) {
  return table.find(name).value_or(protocol::FieldValue());
}

}  // namespace

bool HopLimit::allows(protocol::FieldTable headers) const {
  const auto hops = hop_field(headers, "x-received-from").array();
  if (!hops) return true;
  std::int64_t count = 0;
  for (const protocol::FieldValue& hop : *hops) {
    if (++count >= max_hops) return false;
    const protocol::FieldTable from = hop.table().value_or(protocol::FieldTable());
    if (downstream_name && hop_field(from, "cluster-name").string() == downstream_name &&
        (!downstream_vhost || hop_field(from, "vhost").string() == downstream_vhost)) {
      return false;
    }
  }
  return true;
}

FederationUpstreamMatcher::FederationUpstreamMatcher(protocol::FieldTable arguments) {
  limit_.max_hops = hop_field(arguments, "x-max-hops").integer().value_or(1);
  limit_.downstream_name = hop_field(arguments, "x-downstream-name").string();
  limit_.downstream_vhost = hop_field(arguments, "x-downstream-vhost").string();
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
