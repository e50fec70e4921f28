#pragma once

#include <limits>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "config/rule/expression.h"

namespace leveret::exchange {

// This text sorts after all UTF-8, and therefore after every text constant of a rule.
inline constexpr std::string_view kAboveAllText = "\xFF";

// A conjunction of conditions that an index can look up.
struct IndexPath {
  // If the field has [*], any of its values can meet the equality.
  struct Equality {
    std::shared_ptr<const config::rule::Field> field;
    config::rule::Value value;  // Never NULL. Its text points into the rule.
  };
  // A closed interval. Integers are rounded to doubles, so it may be slightly wider than the rule.
  struct Range {
    std::shared_ptr<const config::rule::Field> field;
    bool of_text = false;
    double low = -std::numeric_limits<double>::infinity();
    double high = std::numeric_limits<double>::infinity();
    std::string text_low = {};
    std::string text_high{kAboveAllText};
  };

  std::vector<Equality> equalities;
  std::vector<Range> ranges;
  // True if the conditions imply the rule, which then need not be evaluated. Never true for a path
  // with a range.
  bool decides = false;
};

// Returns paths such that a message which matches the rule meets at least one of them. Every
// message meets a path without conditions. A path has a few equalities and at most one range. The
// equalities are ordered by field in the same way for all rules, and the same rule always gives the
// same paths.
std::vector<IndexPath> index_paths(const config::rule::Expression& rule);

}  // namespace leveret::exchange
