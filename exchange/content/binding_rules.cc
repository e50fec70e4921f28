#include "exchange/content/binding_rules.h"

#include <utility>

#include "config/model/router_binding.h"
#include "exchange/match_context.h"

namespace leveret::exchange {

namespace {

const SharedString& identity_of_condition(const BoundKey& condition) {
  return condition.arguments.empty() ? condition.routing_key : condition.arguments;
}

BoundKey with_only_rule(BoundKey binding) {
  binding.arguments =
      SharedString(config::only_rule_of(protocol::FieldTable(binding.arguments.view())));
  return binding;
}

}  // namespace

BindingRules::BindingRules(ExchangeSpec spec)
    : type_(spec.type), selector_(make_matcher(spec)), reader_(spec) {
  // For costly_rule().
  spec.counters = std::make_shared<RouterCounters>();
  reader_.configure(spec);
}

BindingRules::BindingRules(const BindingRules& other)
    : type_(other.type_),
      selector_(other.selector_->clone()),
      numbers_(other.numbers_),
      groups_(other.groups_),
      last_number_(other.last_number_),
      reader_(other.reader_) {}

BoundKey BindingRules::condition_of(const BoundKey& binding) const {
  BoundKey condition{{}, {}, binding.destination};
  if (type_ == ExchangeType::kHeaders) {
    protocol::FieldTableBuilder headers;
    headers.copy_without(protocol::FieldTable(binding.arguments.view()), {config::kRuleArgument});
    condition.arguments = SharedString(headers.bytes());
  } else if (type_ != ExchangeType::kFanout) {
    condition.routing_key = binding.routing_key;
  }
  return condition;
}

void BindingRules::add(const BoundKey& binding) {
  BoundKey condition = condition_of(binding);
  const SharedString& identity = identity_of_condition(condition);
  const auto [id, is_new] = numbers_.insert(identity.view(), [&] { return identity; });
  if (is_new) {
    while (groups_.find(++last_number_) != nullptr) {
    }
    *id = {last_number_, 1, 0};
    condition.destination = Destination::queue(*id);
    selector_->add(condition);
  }
  const std::uint64_t number = id->index;
  const auto recipient = std::make_shared<Recipient>(with_only_rule(binding));
  if (groups_.insert(number, [number] { return number; })
          .value->add_rule(recipient, *recipient->rule))
    recipient->rule.reset();
}

void BindingRules::remove(const BoundKey& binding) {
  BoundKey condition = condition_of(binding);
  const std::string_view identity = identity_of_condition(condition).view();
  const QueueId id = *numbers_.find(identity);
  config::rule::RuleIndex& rules = *groups_.edit(id.index);
  rules.remove_rule(binding.id, *Recipient(with_only_rule(binding)).rule);
  if (!rules.empty()) return;
  groups_.erase(id.index);
  numbers_.erase(identity);
  condition.destination = Destination::queue(id);
  selector_->remove(condition);
}

bool BindingRules::match(const RouteRequest& request, MatchContext& context) const {
  std::swap(context.found, context.group_collector);
  context.found.begin(&context.rule_groups);
  selector_->match(request, context);
  std::swap(context.found, context.group_collector);
  for (const QueueId& group : context.rule_groups)
    reader_.match_rules(*groups_.find(group.index), request, context);
  return !context.rule_groups.empty();
}

bool BindingRules::meets_rule(ExchangeType type, const Binding& binding,
                              const RouteRequest& request) {
  BindingRules rules({.type = type});
  rules.selector_->add(
      rules.condition_of({SharedString(binding.routing_key), SharedString(binding.arguments),
                          Destination::queue({0, 1, 0})}));
  MatchContext context;
  context.begin(&context.rule_groups);
  rules.selector_->match(request, context);
  return !context.rule_groups.empty();
}

}  // namespace leveret::exchange
