#include "config/model/router_binding.h"

#include <map>
#include <string>

#include "config/rule/parser.h"

namespace leveret::config {

bool takes_extra_rules(std::string_view type) {
  return type == "direct" || type == "fanout" || type == "topic" || type == "headers";
}

bool has_extra_rule(std::string_view type, protocol::FieldTable arguments) {
  return arguments.find(kRuleArgument) && takes_extra_rules(type) &&
         (type != "headers" || !arguments.string_or("x-match").ends_with("-with-x"));
}

std::string only_rule_of(protocol::FieldTable arguments) {
  return protocol::FieldTableBuilder().value(kRuleArgument, arguments.get(kRuleArgument)).take();
}

std::optional<std::string> binding_without_rule(std::string_view type, std::string_view routing_key,
                                                protocol::FieldTable arguments) {
  if ((!takes_extra_rules(type) && type != "x-router") || arguments.find("x-bound-from"))
    return std::nullopt;
  if (type != "headers") return std::string(type == "fanout" ? "" : routing_key);
  std::map<std::string_view, protocol::FieldValue> sorted;
  for (const auto& [name, value] : arguments) {
    if (name != kRuleArgument && (name != "x-match" || value.string() != "all"))
      sorted.emplace(name, value);
  }
  protocol::FieldTableBuilder headers;
  for (const auto& [name, value] : sorted) headers.value(name, value);
  return headers.take();
}

std::optional<protocol::AmqpError> read_router_binding(protocol::FieldTable arguments,
                                                       RouterBinding* binding) {
  const auto refused = [](const std::string& text) {
    return protocol::make_error(protocol::ReplyCode::kPreconditionFailed, text);
  };
  if (const auto priority = arguments.find(kRulePriorityArgument)) {
    if (!priority->integer()) return refused("invalid x-priority: expected an integer");
    binding->priority = *priority->integer();
  }
  const auto text = arguments.find(kRuleArgument);
  if (!text) return std::nullopt;
  if (!text->string())
    return refused("invalid x-rule: expected text, found " + std::string(text->type_name()));
  std::string error;
  binding->rule = rule::parse(*text->string(), &error);
  if (!binding->rule) return refused("invalid x-rule at " + error);
  return std::nullopt;
}

}  // namespace leveret::config
