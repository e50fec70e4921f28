#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "config/model/effective_policy.h"
#include "exchange/binding.h"
#include "exchange/router.h"
#include "server/runtime/json/writer.h"

// The parts of a route's explanation that need no running broker.
namespace leveret::server {

// Whether the message has come to this queue or exchange.
using IsReached = std::function<bool(const std::string& name, bool is_exchange)>;

// Writes the fields that say what one exchange does with the message.
void write_route_step(JsonWriter& out, const exchange::ExchangeSpec& spec,
                      const config::EffectivePolicy& policy,
                      const std::vector<exchange::Binding>& bindings,
                      const exchange::RouteRequest& request, const IsReached& is_reached);

// Writes the field `policy` if a policy has set the key `name`.
void write_policy_of_key(JsonWriter& out, const config::EffectivePolicy& policy,
                         std::string_view name);

}  // namespace leveret::server
