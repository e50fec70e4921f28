#include "server/management/api/routing/rule_requests.h"

#include <algorithm>
#include <cmath>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <stdexcept>
#include <vector>

#include "config/model/router_binding.h"
#include "exchange/content/rule_advice.h"
#include "protocol/base/base64.h"
#include "protocol/base/crypto.h"
#include "protocol/base/words.h"

namespace leveret::server {

std::string rule_id(const exchange::Binding& binding) {
  const std::string content = fmt::format(
      "{} {} {} {}{}{}", binding.to_exchange, binding.destination.size(),
      binding.routing_key.size(), binding.destination, binding.routing_key, binding.arguments);
  return fmt::format("{}-{}", binding.ordinal, encode_base64url(sha256(content).substr(0, 9)));
}

std::int64_t ordinal_in_rule_id(std::string_view id) {
  const auto ordinal = whole_number<std::int64_t>(id.substr(0, id.find('-')));
  if (!ordinal || *ordinal <= 0)
    throw std::invalid_argument("That is not the id of a rule. Take the id from the rule list.");
  return *ordinal;
}

void write_rule_terms(JsonWriter& out, const exchange::Binding& binding) {
  const protocol::FieldTable arguments(binding.arguments);
  const auto priority = arguments.find(config::kRulePriorityArgument);
  out.field("destination", binding.destination)
      .field("destination_type", binding.to_exchange ? "exchange" : "queue")
      .field("rule", arguments.find(config::kRuleArgument))
      .field("priority", priority ? priority->integer().value_or(0) : 0);
}

void write_rule_cost(JsonWriter& out, const exchange::RuleCost& cost) {
  out.object("cost", [&] {
    if (cost.evaluations) out.field("evaluations", std::round(*cost.evaluations * 10) / 10);
    out.field("unindexed_count", cost.unindexed_count);
    out.objects("unindexed", cost.unindexed,
                [&](const exchange::Binding& binding) { write_rule_terms(out, binding); });
  });
}

exchange::Binding read_rule_request(Call& call,
                                    std::initializer_list<std::string_view> also_allowed) {
  const JsonFields& json = call.body();
  std::vector<std::string_view> known{"rule", "routing_key", "priority", "destination",
                                      "destination_type"};
  for (const std::string_view name : also_allowed) known.push_back(name);
  for (const auto& entry : json.all()) {
    if (std::find(known.begin(), known.end(), entry.name) != known.end()) continue;
    throw std::invalid_argument(fmt::format("The field '{}' is unknown. The fields are: {}.",
                                            entry.name.substr(0, 64), fmt::join(known, ", ")));
  }
  const std::string type = json.text_or("destination_type", "queue");
  if (type != "queue" && type != "exchange")
    throw std::invalid_argument("The destination_type must be queue or exchange.");
  const std::string key = json.name_or("routing_key");
  if (json.has("rule") != key.empty())
    throw std::invalid_argument("Give either a rule, or a routing_key that is not empty.");
  if (exchange::looks_like_rule(key)) {
    throw std::invalid_argument(
        "The routing key looks like a rule, but it would be compared as plain text. Enter it as a "
        "rule instead.");
  }
  const std::int64_t priority = json.has("priority") ? json.integer("priority") : 0;
  protocol::FieldTableBuilder arguments;  // sorted by name
  if (priority != 0) arguments.int64(config::kRulePriorityArgument, priority);
  if (json.has("rule")) arguments.string(config::kRuleArgument, json.text("rule"));
  return {call.exchange("router"), json.name_or("destination"), type == "exchange", key,
          arguments.take()};
}

ApiError no_router_error(const Call& call) {
  return {404, "not_found",
          fmt::format("There is no exchange '{}' of type x-router in vhost '{}'.", call["router"],
                      call["vhost"])};
}

}  // namespace leveret::server
