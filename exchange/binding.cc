#include "exchange/binding.h"

#include <algorithm>
#include <vector>

#include "config/model/router_binding.h"
#include "protocol/field_table.h"

namespace leveret::exchange {

bool takes_extra_rules(ExchangeType source) {
  return config::takes_extra_rules(exchange_type_name(source));
}

void drop_ignored_rule(Binding* binding) {
  if (!binding->ignores_rule) return;
  protocol::FieldTableBuilder others;
  others.copy_without(protocol::FieldTable(binding->arguments), {config::kRuleArgument});
  binding->arguments = others.take();
}

bool applies_extra_rule(ExchangeType source, const Binding& binding) {
  return !binding.ignores_rule && config::has_extra_rule(exchange_type_name(source),
                                                         protocol::FieldTable(binding.arguments));
}

std::string sort_arguments(std::string_view arguments) {
  const protocol::FieldTable table(arguments);
  std::vector<protocol::FieldTable::Entry> entries;
  for (const protocol::FieldTable::Entry& entry : table) entries.push_back(entry);
  std::ranges::stable_sort(entries, {}, &protocol::FieldTable::Entry::name);
  protocol::FieldTableBuilder sorted;
  for (const protocol::FieldTable::Entry& entry : entries) sorted.value(entry.name, entry.value);
  return sorted.take();
}

}  // namespace leveret::exchange
