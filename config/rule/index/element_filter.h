#pragma once

#include <array>
#include <cstddef>
#include <span>

#include "config/rule/evaluate.h"
#include "config/rule/index/paths.h"

namespace leveret::config::rule {

// Picks those values of a field in ANY(...) whose element meets some other conditions. It charges
// the message's budget, and allocates nothing.
class ElementFilter {
 public:
  // REQUIRES: the fields of `conditions` and `values` start from the same variable.
  ElementFilter(std::span<const IndexCondition> conditions, const Elements& values,
                FieldSource& message);

  // `index` is a position in the values. REQUIRES: it is greater than in the previous call.
  bool accepts(std::size_t index);

 private:
  bool element_meets(const IndexCondition& condition, const Elements& tested, std::size_t element);

  const std::span<const IndexCondition> conditions_;
  const Elements values_;
  FieldSource& message_;
  std::array<Elements, IndexPath::kConditionsMax> tested_;  // The values for each condition.
  std::size_t next_element_ = 0;
  bool is_accepted_ = true;  // The result for the element before next_element_.
};

}  // namespace leveret::config::rule
