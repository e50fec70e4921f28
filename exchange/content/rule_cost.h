#pragma once

#include <cstddef>
#include <optional>
#include <vector>

#include "exchange/binding.h"

namespace leveret::exchange {

// What the rules of a router cost, for its page and the route tester.
struct RuleCost {
  static constexpr std::size_t kListedMax = 10;

  // Per message; see IndexSearch::evaluations(). Nothing if there has been no message.
  std::optional<double> evaluations;
  // The rules that are evaluated for every message, and the oldest of them.
  std::size_t unindexed_count = 0;
  std::vector<Binding> unindexed;
};

}  // namespace leveret::exchange
