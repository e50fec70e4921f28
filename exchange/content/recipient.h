#pragma once

#include <atomic>
#include <memory>
#include <string_view>

#include "config/rule/index/rule_index.h"
#include "exchange/content/match_counter.h"
#include "exchange/matcher.h"

namespace leveret::exchange {

// A binding of an x-router.
struct Recipient : config::rule::IndexEntry {
  // REQUIRES: the binding is valid.
  explicit Recipient(const BoundKey& binding);

  // For reports. The result has no routing key.
  Binding to_binding(std::string_view router) const;

  // Null if the binding has no rule. The matcher also drops a rule that its index decides.
  std::unique_ptr<const config::rule::Expression> rule;
  Destination destination;
  SharedString arguments;
  SharedString destination_name;
  std::shared_ptr<const MatchCounter> matches;  // Null if nothing is counted.
  // With x-conflict: share, this rises above that of its rivals when it gets a message.
  mutable std::atomic<std::uint64_t> turn{0};
};

}  // namespace leveret::exchange
