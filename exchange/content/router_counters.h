#pragma once

#include <atomic>
#include <cstdint>

#include "exchange/content/costly_rule.h"

namespace leveret::exchange {

// What an x-router has met since it was declared or the broker started. Any thread.
struct RouterCounters {
  std::atomic<std::uint64_t> bodies_too_large{0};   // for a rule that asked for them
  std::atomic<std::uint64_t> without_recipient{0};  // messages that no alternate exchange got
  std::atomic<std::uint64_t> malformed{0};          // control messages
  CostlyRuleRecord costly_rule;
};

}  // namespace leveret::exchange
