#include "exchange/content/recipient.h"

#include <string>
#include <utility>

#include "config/model/router_binding.h"
#include "config/rule/term_order.h"
#include "protocol/base/assert.h"

namespace leveret::exchange {

Recipient::Recipient(const BoundKey& binding)
    : IndexEntry{.id = binding.id, .ordinal = binding.ordinal},
      destination(binding.destination),
      arguments(binding.arguments),
      destination_name(binding.destination_name) {
  config::RouterBinding terms;
  const auto error = config::read_router_binding(protocol::FieldTable(arguments.view()), &terms);
  LEVERET_ASSERT(!error);
  priority = terms.priority;
  if (!terms.rule) return;
  order_terms(&*terms.rule);
  rule = std::make_unique<const config::rule::Expression>(std::move(*terms.rule));
}

Binding Recipient::to_binding(std::string_view router) const {
  return {.source = std::string(router),
          .destination = std::string(destination_name.view()),
          .to_exchange = destination.is_exchange(),
          .arguments = std::string(arguments.view()),
          .ordinal = ordinal};
}

}  // namespace leveret::exchange
