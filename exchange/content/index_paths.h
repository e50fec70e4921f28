#pragma once

#include <limits>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "config/rule/expression.h"

namespace leveret::exchange {

// Greater than any UTF-8, and so than any text of a rule.
inline constexpr std::string_view kAboveAllText = "\xFF";

// Conditions that an index can look up, all of which a message has to meet.
struct IndexPath {
  struct Equality {
    std::shared_ptr<const config::rule::Field> field;
    config::rule::Value value;  // not NULL; text is the rule's
  };
  // Closed, and with integers rounded: it may be a little wider than the rule says.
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
  bool decides = false;  // the rule holds for every message that meets them; never with a range
};

// A message for which the rule holds meets at least one of these; a path without conditions is met
// by all. Each has a few equalities, in one order of fields for all rules, and one range at most.
// The same rule always gives the same paths.
std::vector<IndexPath> index_paths(const config::rule::Expression& rule);

}  // namespace leveret::exchange
