#pragma once

#include <atomic>
#include <cstdint>

#include "exchange/content/costly_rule.h"
#include "exchange/content/slow_rules.h"

namespace leveret::exchange {

// The counters of an x-router since its declaration or the broker's start. Any thread may use them.
struct RouterCounters {
  // Bodies that a rule needed but that exceed the size limit.
  std::atomic<std::uint64_t> bodies_too_large{0};
  // Unroutable messages that no alternate exchange got.
  std::atomic<std::uint64_t> without_recipient{0};
  std::atomic<std::uint64_t> malformed{0};  // Invalid control messages.
  CostlyRuleRecord costly_rule;
  SlowRuleRecord slow_rules;
};

}  // namespace leveret::exchange
