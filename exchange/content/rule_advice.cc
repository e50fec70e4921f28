#include "exchange/content/rule_advice.h"

#include <algorithm>
#include <cstddef>
#include <utility>

#include "config/model/router_binding.h"
#include "config/rule/parser.h"
#include "config/rule/warnings.h"
#include "exchange/content/message_fields.h"

namespace leveret::exchange {
namespace {

std::string describe_mismatch(const config::rule::TypeMismatch& mismatch) {
  const std::string problem = "the rule compared text with a number, which never matches";
  if (mismatch.text != nullptr) {
    const std::string& name = mismatch.text->spelling;
    return problem + "; " + name + " is text in this message, so write CAST(" + name +
           " AS NUMBER)" +
           (mismatch.text->has_each ? ", with = instead of IN before an array" : "");
  }
  if (mismatch.number == nullptr) return problem + "; convert the text with CAST(... AS NUMBER)";
  return problem + "; " + mismatch.number->spelling +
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

}  // namespace

std::vector<RuleAdvice> advise_on_rules(const ExchangeSpec& router,
                                        const std::vector<Binding>& bindings,
                                        const RouteRequest& request) {
  constexpr std::size_t kAdviceMax = 20;
  // The fields cache values under names that point into the rules, so the rules must outlive them.
  std::vector<config::rule::Expression> rules;
  MessageFields message;
  message.show(request, router.router.body_bytes_max, router.router.decompresses);
  std::vector<RuleAdvice> all;
  for (const Binding& binding : bindings) {
    const auto text = protocol::FieldTable(binding.arguments).find(config::kRuleArgument);
    std::string error;
    auto rule = text ? config::rule::parse(text->payload, &error) : std::nullopt;
    if (!rule) continue;
    std::vector<std::string> advice = config::rule::warnings(text->payload);
    rules.push_back(std::move(*rule));
    for (const auto& mismatch : find_type_mismatches(rules.back(), message)) {
      advice.push_back(describe_mismatch(mismatch));
    }
    find_dotted_headers(rules.back(), message, &advice);
    for (auto one = advice.begin(); one != advice.end(); ++one) {
      if (std::find(advice.begin(), one, *one) == one) all.push_back({&binding, *one});
      if (all.size() == kAdviceMax) return all;
    }
  }
  return all;
}

}  // namespace leveret::exchange
