#include "exchange/content/rule_trial.h"

#include <algorithm>
#include <cstddef>
#include <memory>
#include <tuple>

#include "config/model/router_binding.h"
#include "exchange/content/content_matcher.h"
#include "exchange/match_context.h"
#include "protocol/utf8.h"

namespace leveret::exchange {
namespace trials {
namespace {

std::unique_ptr<Recipient> as_recipient(const Binding& draft) {
  return std::make_unique<Recipient>(BoundKey{
      .routing_key = {},
      .arguments = SharedString(draft.arguments),
      .destination = draft.to_exchange ? Destination::exchange({}) : Destination::queue({}),
      .destination_name = SharedString(draft.destination),
      .ordinal = draft.ordinal == 0 ? INT64_MAX : draft.ordinal});
}

void read_fields(const config::rule::Expression& part, MessageFields& message,
                 std::vector<RuleTrial::FieldValue>* fields) {
  constexpr std::size_t kFieldsMax = 20;
  constexpr std::size_t kTextBytesMax = 100;
  for (const auto& operand : part.operands) read_fields(operand, message, fields);
  if (!part.field || part.field->has_each || fields->size() == kFieldsMax) return;
  if (part.field->kind == config::rule::Field::Kind::kBodyBytes) return;
  const std::string& name = part.field->spelling;
  if (std::any_of(fields->begin(), fields->end(), [&](const auto& it) { return it.name == name; }))
    return;
  config::rule::Value value = message.get(*part.field);
  if (message.budget().exceeded()) return;
  const std::string text(value.text.substr(0, protocol::utf8_cut(value.text, kTextBytesMax)));
  value.text = {};
  fields->push_back({name, value, text});
}

bool accepts(const Recipient& draft, std::string_view draft_key, const RouteRequest& request,
             MessageFields& message) {
  if (draft.rule) return holds(*draft.rule, message);
  bool has_key = false;
  for_each_key(request, [&](std::string_view key) { has_key |= key == draft_key; });
  return has_key;
}

}  // namespace
}  // namespace trials

std::optional<RuleTrial> try_rules(const RouteSnapshot& routes, std::string_view router_name,
                                   const RouteRequest& request, const Binding* draft) {
  const ContentMatcher* router = ContentMatcher::find(routes, router_name);
  if (router == nullptr) return std::nullopt;
  // The fields cache values under names that point into the rules, so the draft must outlive them.
  std::unique_ptr<const Recipient> drafted;
  if (draft != nullptr) drafted = trials::as_recipient(*draft);
  MatchContext context;
  MessageFields& message = context.fields;
  std::vector<const Recipient*> matching =
      router->find_all(request, drafted ? drafted->ordinal : 0, context);
  if (draft != nullptr && trials::accepts(*drafted, draft->routing_key, request, message))
    matching.push_back(drafted.get());

  RuleTrial trial;
  trial.is_too_costly = message.budget().exceeded();
  if (trial.is_too_costly) return trial;
  std::sort(matching.begin(), matching.end(),
            [router](const auto* one, const auto* other) { return router->prefers(*one, *other); });
  trial.matches.reserve(matching.size());
  for (const Recipient* recipient : matching) {
    trial.matches.push_back({recipient->to_binding(router_name), recipient == drafted.get(),
                             router->outranks(*matching.front(), *recipient)});
  }
  std::stable_sort(trial.matches.begin(), trial.matches.end(), [](const auto& a, const auto& b) {
    return std::tie(a.is_outranked, b.is_draft) < std::tie(b.is_outranked, a.is_draft);
  });
  if (draft == nullptr) return trial;
  // The recipient has sorted its terms, but the fields are listed in the author's order.
  config::RouterBinding written;
  if (!config::read_router_binding(protocol::FieldTable(draft->arguments), &written) &&
      written.rule)
    trials::read_fields(*written.rule, message, &trial.fields);
  return trial;
}

}  // namespace leveret::exchange
