#include "exchange/content/rule_register.h"

#include "config/model/router_binding.h"

namespace leveret::exchange {
namespace {

std::string rule_or_key(std::string_view arguments, std::string_view key) {
  config::RouterBinding terms;
  // The arguments were validated when the binding was made.
  static_cast<void>(config::read_router_binding(protocol::FieldTable(arguments), &terms));
  return terms.rule ? fingerprint(*terms.rule) : "key " + std::string(key);
}

}  // namespace

RuleRegister::Entry RuleRegister::entry_of(const BindingRecord& record) {
  return {record.source, rule_or_key(record.arguments.view(), record.routing_key.view()),
          record.destination, &record};
}

void RuleRegister::add(const BindingRecord& record) {
  by_rule_.insert(entry_of(record));
  if (record.expires_at_ms != 0) by_expiry_.emplace(record.expires_at_ms, &record);
}

void RuleRegister::remove(const BindingRecord& record) {
  by_rule_.erase(entry_of(record));
  by_expiry_.erase({record.expires_at_ms, &record});
}

std::vector<Binding> RuleRegister::find(const ExchangeRecord* router, const Binding& like,
                                        const Endpoint* destination) const {
  const std::string wanted = rule_or_key(like.arguments, like.routing_key);
  std::vector<Binding> found;
  for (auto at = by_rule_.lower_bound({router, wanted, destination, nullptr}); at != by_rule_.end();
       ++at) {
    const auto& [source, rule, to, record] = *at;
    if (source != router || rule != wanted) break;
    if (destination == nullptr) return {record->to_binding()};
    if (to != destination) break;
    found.push_back(record->to_binding());
  }
  return found;
}

std::vector<Binding> RuleRegister::expired(std::int64_t wall_ms) const {
  std::vector<Binding> found;
  for (const auto& [end, record] : by_expiry_) {
    if (end > wall_ms) break;
    found.push_back(record->to_binding());
  }
  return found;
}

}  // namespace leveret::exchange
