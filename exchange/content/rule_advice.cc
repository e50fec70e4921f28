#include "exchange/content/rule_advice.h"

#include <algorithm>
#include <cctype>
#include <cstddef>
#include <utility>

#include "config/model/router_binding.h"
#include "config/rule/parser.h"
#include "config/rule/warnings.h"
#include "exchange/content/binding_rules.h"
#include "exchange/content/field_advice.h"
#include "exchange/content/message_fields.h"
#include "exchange/types/delayed.h"
#include "protocol/base/spelling.h"

namespace leveret::exchange {
namespace {

std::string describe_boolean_mismatch(const config::rule::TypeMismatch& mismatch) {
  const std::string problem = "the rule compared text with a boolean, which never matches; ";
  if (mismatch.text != nullptr) {
    return problem + mismatch.text->spelling +
           " is text in this message, so compare it with text in quotes, such as 'true'";
  }
  if (mismatch.other == nullptr) return problem + "TRUE is a boolean, and 'true' in quotes is text";
  return problem + mismatch.other->spelling +
         " is a boolean in this message, so compare it with TRUE or FALSE without quotes";
}

std::string describe_mismatch(const config::rule::TypeMismatch& mismatch) {
  if (mismatch.is_boolean) return describe_boolean_mismatch(mismatch);
  const std::string problem = "the rule compared text with a number, which never matches";
  if (mismatch.text != nullptr) {
    const std::string& name = mismatch.text->spelling;
    return problem + "; " + name + " is text in this message, so write CAST(" + name +
           " AS NUMBER)" +
           (mismatch.text->has_each ? ", with = instead of IN before an array" : "");
  }
  if (mismatch.other == nullptr) return problem + "; convert the text with CAST(... AS NUMBER)";
  return problem + "; " + mismatch.other->spelling +
         " is a number in this message, so compare it with a number without quotes";
}

// a.b names the member b of the header a. The message may have a header "a.b" instead.
void find_dotted_headers(const config::rule::Expression& part, MessageFields& message,
                         std::vector<std::string>* advice) {
  for (const auto& operand : part.operands) find_dotted_headers(operand, message, advice);
  if (!part.field || part.field->kind != config::rule::Field::Kind::kNestedHeader) return;
  const std::string& name = part.field->spelling;
  if (!message.budget().spend(message.headers().bytes().size())) return;
  if (!message.headers().find(name)) return;
  advice->push_back(name + " is read as a nested header; write \"" + name +
                    "\" for the header of that name, which this message has");
}

// Names from other products, such as x-filter or selector, show by their value what was meant.
bool is_meant_as_rule(const protocol::FieldTable::Entry& argument) {
  return resembles_rule_argument(argument.name) ||
         looks_like_rule(argument.value.string().value_or(""));
}

}  // namespace

bool looks_like_rule(std::string_view text) {
  std::string error;
  const bool has_operator = text.find_first_of(" <>'") != text.npos;
  return has_operator && config::rule::parse(text, &error).has_value();
}

bool resembles_rule_argument(std::string_view name) {
  std::string letters;
  for (const unsigned char c : name) {
    if (std::isalpha(c) != 0) letters += static_cast<char>(std::tolower(c));
  }
  if (letters.starts_with('x')) letters.erase(0, 1);
  // "role" is a word of its own.
  return letters != "role" && edit_distance(letters, "rule", /*swap_is_one_edit=*/true) <= 1;
}

std::optional<std::string_view> misplaced_rule(const Binding& binding) {
  const protocol::FieldTable arguments(binding.arguments);
  if (arguments.find(config::kRuleArgument)) return std::nullopt;
  for (const auto& entry : arguments) {
    if (entry.value.string() && is_meant_as_rule(entry)) return entry.value.string();
  }
  if (looks_like_rule(binding.routing_key)) return binding.routing_key;
  return std::nullopt;
}

std::vector<std::string> binding_warnings(const Binding& binding, ExchangeType source) {
  const protocol::FieldTable arguments(binding.arguments);
  if (binding.ignores_rule)
    return {"x-rule has no effect, as before the upgrade; unbind and bind again to apply it"};
  if (source != ExchangeType::kRouter && !applies_extra_rule(source, binding)) {
    if (!arguments.find(config::kRuleArgument) || takes_extra_rules(source)) return {};
    return {"x-rule has no effect on an exchange of type " +
            std::string(exchange_type_name(source))};
  }
  if (const auto rule = arguments.find(config::kRuleArgument))
    return config::rule::warnings(rule->payload);
  for (const auto& entry : arguments) {
    if (!is_meant_as_rule(entry)) continue;
    return {"the argument " + std::string(entry.name) +
            " is ignored, so this binding has no rule and gets every message with " +
            (binding.routing_key.empty() ? "an empty routing key" : "its routing key") +
            "; name the argument x-rule"};
  }
  if (!looks_like_rule(binding.routing_key)) return {};
  return {
      "the routing key looks like a rule, but it is compared as plain text; put it into the "
      "argument x-rule"};
}

std::vector<RuleAdvice> advise_on_rules(const ExchangeSpec& router,
                                        const std::vector<Binding>& bindings,
                                        const RouteRequest& request) {
  constexpr std::size_t kAdviceMax = 20;
  // The fields cache values under names that point into the rules, so the rules must outlive them.
  std::vector<config::rule::Expression> rules;
  const ExchangeType type = routing_type(router);
  MessageFields message;
  FieldAdvisor fields(message);
  message.forget(request.work_max);
  std::vector<RuleAdvice> all;
  for (const Binding& binding : bindings) {
    const auto text = protocol::FieldTable(binding.arguments).find(config::kRuleArgument);
    std::string error;
    const bool applies = type == ExchangeType::kRouter || applies_extra_rule(type, binding);
    auto rule = text && applies ? config::rule::parse(text->payload, &error) : std::nullopt;
    std::vector<std::string> advice = binding_warnings(binding, type);
    if (rule && rule->dialect == config::rule::Dialect::kNative) {
      rules.push_back(std::move(*rule));
      message.show(request, router.router.body_bytes_max, router.router.decompresses);
      for (const auto& mismatch : find_type_mismatches(rules.back(), message)) {
        advice.push_back(describe_mismatch(mismatch));
      }
      find_dotted_headers(rules.back(), message, &advice);
      const auto [holds, problem] = apply_rule(rules.back(), message);
      if (advice.empty() && !holds) fields.advise(rules.back(), &advice);
      if (problem != ReadProblem::kNone &&
          (type == ExchangeType::kRouter || BindingRules::meets_rule(type, binding, request)))
        advice.emplace(advice.begin(), describe_read_problem(problem));
    }
    for (auto one = advice.begin(); one != advice.end(); ++one) {
      if (std::find(advice.begin(), one, *one) == one) all.push_back({&binding, *one});
      if (all.size() == kAdviceMax) return all;
    }
  }
  return all;
}

}  // namespace leveret::exchange
