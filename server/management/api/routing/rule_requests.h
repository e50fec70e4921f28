#pragma once

#include <cstdint>
#include <initializer_list>
#include <string>
#include <string_view>

#include "exchange/binding.h"
#include "exchange/content/rule_cost.h"
#include "server/management/api/endpoints.h"

// What the routes below /api/routers share. In these routes, a "rule" is any binding of a router.

namespace leveret::server {

// Returns "ORDINAL-HASH". The hash changes with every edit, so a request that is based on an old
// version of a rule is refused.
std::string rule_id(const exchange::Binding& binding);
// Throws std::invalid_argument if the text does not have the form of an id.
std::int64_t ordinal_in_rule_id(std::string_view id);

// Writes "destination", "destination_type", "rule" and "priority".
void write_rule_terms(JsonWriter& out, const exchange::Binding& binding);
// Writes "cost".
void write_rule_cost(JsonWriter& out, const exchange::RuleCost& cost);

// Builds a binding of the router in the path from the fields "rule" or "routing_key", "priority",
// "destination" and "destination_type". It does not parse the rule. Throws std::invalid_argument
// for an unknown field, and for a binding that would have no condition. `also_allowed` names the
// other fields of the request.
exchange::Binding read_rule_request(Call& call,
                                    std::initializer_list<std::string_view> also_allowed);

// The 404 for a path whose exchange is missing or is not a router.
ApiError no_router_error(const Call& call);

// Answers POST /api/routers/VHOST/ROUTER/check.
HttpResponse check_rule(Call& call);

}  // namespace leveret::server
