#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string_view>
#include <vector>

#include "exchange/binding.h"
#include "exchange/content/rule_cost.h"
#include "exchange/router.h"

// Why a message goes where it goes. This is for people, and costs as much as the bindings it names.

namespace leveret::exchange {

struct ExplainedBinding {
  enum class Verdict : std::uint8_t {
    kTaken,
    kOutranked,  // its rule holds, but the router lets another one win
    kMissed,
  };

  const Binding* binding;
  Verdict verdict;
  std::size_t distance = 0;  // of a miss: letters to change in the key, or headers that differ
};

// The bindings of one exchange that the message has come to: those taken first, then the others,
// nearest first. reached() says whether the real route has come to a binding's destination, which
// alone tells what a hash or chance has chosen. For a router, it also sets *cost.
std::vector<ExplainedBinding> explain_bindings(const ExchangeSpec& exchange,
                                               const std::vector<Binding>& bindings,
                                               RouteRequest request,
                                               const std::function<bool(const Binding&)>& reached,
                                               RuleCost* cost);

}  // namespace leveret::exchange
