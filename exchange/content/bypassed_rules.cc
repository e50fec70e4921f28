#include "exchange/content/bypassed_rules.h"

#include <string>

#include "config/model/router_binding.h"

namespace leveret::exchange {
namespace {

bool is_bound_by_rule(const BindingRecord& record) {
  return record.has_extra_rule ||
         (record.source->is_router &&
          protocol::FieldTable(record.arguments.view()).find(config::kRuleArgument));
}

}  // namespace

std::optional<BypassedRules::Key> BypassedRules::key_of(const BindingRecord& record) {
  const auto rest = config::binding_without_rule(exchange_type_name(record.source->routes_as),
                                                 record.routing_key.view(),
                                                 protocol::FieldTable(record.arguments.view()));
  if (!rest) return std::nullopt;
  return Key{record.destination, record.source, hash_bytes(*rest)};
}

void BypassedRules::count(const BindingRecord& record, int change) {
  const auto first = counts_.lower_bound({record.destination, nullptr, 0});
  if (first != counts_.end() && std::get<0>(first->first) == record.destination)
    return count_one(record, change);
  if (!is_bound_by_rule(record) || !key_of(record)) return;
  for (const BindingRecord& one : record.destination->incoming) count_one(one, 1);
}

void BypassedRules::count_one(const BindingRecord& record, int change) {
  const std::optional<Key> key = key_of(record);
  if (!key) return;
  Bindings& count = counts_[*key];
  (is_bound_by_rule(record) ? count.with_rule : count.without_rule) += change;
  if (count.with_rule > 0 && count.without_rule > 0) {
    pairs_[record.source].emplace(*key, record.routing_key);
  } else if (const auto at = pairs_.find(record.source); at != pairs_.end()) {
    at->second.erase(*key);
    if (at->second.empty()) pairs_.erase(at);
  }
  if (count.with_rule + count.without_rule == 0) counts_.erase(*key);
}

bool BypassedRules::involves(const BindingRecord& record) const {
  const auto at = pairs_.find(record.source);
  return at != pairs_.end() && at->second.contains(key_of(record).value_or(Key()));
}

std::optional<Binding> BypassedRules::any_of(const ExchangeRecord* source) const {
  const auto at = pairs_.find(source);
  if (at == pairs_.end()) return std::nullopt;
  const auto& [key, routing_key] = *at->second.begin();
  const Endpoint& to = *std::get<0>(key);
  return Binding{std::string(source->name.view()), std::string(to.name.view()),
                 to.destination.is_exchange(), std::string(routing_key.view())};
}

}  // namespace leveret::exchange
