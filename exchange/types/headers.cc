#include "exchange/types/headers.h"

#include "config/model/refusals.h"
#include "config/model/setting_value.h"
#include "exchange/match_context.h"
#include "protocol/erlang_text.h"

namespace leveret::exchange {
namespace {

constexpr std::string_view kMatch = "x-match";

bool is_match_kind(std::string_view text) {
  return text == "all" || text == "any" || text == "all-with-x" || text == "any-with-x";
}

config::rule::IndexPath header_path(std::span<const HeaderCondition> conditions) {
  using config::rule::IndexCondition;
  config::rule::IndexPath path{.decides = true, .may_end_early = true};
  for (const HeaderCondition& condition : conditions) {
    if (condition.occurrence > 0 || path.conditions.size() == path.kConditionsMax) {
      path.decides = false;
      continue;
    }
    const auto field = std::make_shared<config::rule::Field>();
    field->name = condition.name;
    const auto subject = config::rule::Subject::of(field);
    path.conditions.push_back(condition.value.is_any()
                                  ? IndexCondition{subject, IndexCondition::Test::kNotNull}
                                  : IndexCondition::equal(subject, condition.value.indexed()));
  }
  return path;
}

}  // namespace

std::optional<protocol::AmqpError> validate_headers_binding(const protocol::FieldTable& arguments) {
  const std::optional<protocol::FieldValue> value = arguments.find(kMatch);
  if (!value) return std::nullopt;
  const std::optional<std::string_view> text = value->string();
  if (!text) {
    return protocol::make_error(protocol::ReplyCode::kPreconditionFailed,
                                "Invalid x-match field type " + std::string(value->type_name()) +
                                    " (value " + value->to_text() + "); expected longstr");
  }
  if (is_match_kind(*text)) return std::nullopt;
  const std::string start = "Invalid x-match field value ";
  const std::string end = "; expected all, any, all-with-x, or any-with-x";
  return config::precondition_error(start + protocol::erlang_binary(*text) + end,
                                    start + config::readable_text({'S', *text}) + end);
}

std::unique_ptr<Matcher> HeadersMatcher::clone() const {
  return std::make_unique<HeadersMatcher>(*this);
}

HeadersMatcher::Rule HeadersMatcher::parse(std::string_view arguments) {
  const protocol::FieldTable table(arguments);
  std::string_view match = "all";
  if (const std::optional<protocol::FieldValue> value = table.find(kMatch)) {
    match = value->string().value_or(match);
  }
  const bool with_x = match.ends_with("-with-x");
  Rule rule{match.starts_with("any"), {}};
  for (const protocol::FieldTable::Entry& entry : table) {
    if (entry.name == kMatch || (!with_x && entry.name.starts_with("x-"))) continue;
    // A federation link adds this argument to the bindings that it copies. No message has it.
    if (entry.name == "x-bound-from") continue;
    rule.conditions.push_back(
        {entry.name, 0, entry.value.is_void() ? PlainValue::any() : PlainValue(entry.value)});
  }
  sort_conditions(&rule.conditions);
  return rule;
}

void HeadersMatcher::add(const BoundKey& binding) {
  change(binding, /*adds=*/true);
}

void HeadersMatcher::remove(const BoundKey& binding) {
  change(binding, /*adds=*/false);
}

void HeadersMatcher::change(const BoundKey& binding, bool adds) {
  const Rule rule = parse(binding.arguments.view());
  if (!rule.any) return change_entry(rule.conditions, binding.destination, adds);
  for (const HeaderCondition& condition : rule.conditions)
    change_entry({&condition, 1}, binding.destination, adds);
}

// Snapshots share the entry, so a changed copy replaces it.
void HeadersMatcher::change_entry(std::span<const HeaderCondition> conditions,
                                  const Destination& destination, bool adds) {
  std::string encoded;
  for (const HeaderCondition& condition : conditions) condition.append_to(&encoded);
  const std::vector<config::rule::IndexPath> paths{header_path(conditions)};
  const auto entry = std::make_shared<Entry>();
  if (const auto* known = entries_.find(encoded)) {
    *entry = **known;
    index_.remove(entry->id, paths);
  } else {
    entry->id = ++last_id_;
    entry->conditions = SharedString(encoded);
  }
  if (adds) {
    entry->destinations.add(destination);
  } else {
    entry->destinations.remove(destination);
  }
  if (entry->destinations.empty()) {
    entries_.erase(encoded);
    return;
  }
  *entries_.insert(encoded, [&] { return entry->conditions; }).value = entry;
  index_.add(entry, paths);
}

void HeadersMatcher::match(const RouteRequest& request, MatchContext& context) const {
  struct Collector final : config::rule::IndexSearch::Visitor {
    explicit Collector(MatchContext& into) : to(into) {}
    bool visit(const config::rule::IndexEntry& found, bool is_certain) override {
      const auto& entry = static_cast<const Entry&>(found);
      if (!is_certain && !to.headers.satisfy_all(entry.conditions.view())) return false;
      to.found.add(entry.destinations);
      return true;
    }
    MatchContext& to;
  } collector(context);
  if (index_.empty()) return;
  context.headers.load(request.headers);
  context.search.begin(config::rule::Wanted::kAll);
  context.search.find(index_, context.headers, collector);
}

const TypeDefinition kHeadersType{
    make_plain<HeadersMatcher>,
    [](const Binding& binding) {
      return validate_headers_binding(protocol::FieldTable(binding.arguments));
    },
};

}  // namespace leveret::exchange
