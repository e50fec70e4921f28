#pragma once

#include <cstddef>
#include <cstdint>
#include <limits>
#include <memory>
#include <string_view>
#include <vector>

#include "config/rule/expression.h"
#include "protocol/base/persistent/shared_string.h"

// Turns a rule into conditions that an index can look up. Nothing here points into the rule.
namespace leveret::config::rule {

// This text sorts after all UTF-8, and therefore after every text constant of a rule.
inline constexpr std::string_view kAboveAllText = "\xFF";

// What a condition tests: a field, or a value that is computed from fields.
struct Subject {
  static Subject of(std::shared_ptr<const Field> field);

  // The subject is NULL if this field is missing. If the field has [*], the subject has a value for
  // each element, and any of them can meet the condition.
  std::shared_ptr<const Field> field;
  std::shared_ptr<const Expression> function;  // Null for the field itself.
  SharedString key;                            // Equal for equal subjects.
};

struct IndexCondition {
  enum class Test : std::uint8_t {
    kEqual,
    kNotNull,
    kNumberRange,
    kTextRange,
    kReversedTextRange,  // The text is read from its end, which makes a suffix a range.
  };

  // Copies the text of `value`. Opaque values are equal if their `integer` and `text` are.
  static IndexCondition equal(Subject subject, const Value& value);

  bool is_range() const { return test >= Test::kNumberRange; }
  // Estimates the share of messages that meet the condition, from 0 to 1.
  double breadth() const;
  bool is_wide() const { return breadth() == 1; }

  Subject subject;
  Test test = Test::kNotNull;
  Value value = {};  // For kEqual. Its text points into `text_low`.
  // Both bounds belong to the range.
  double low = -std::numeric_limits<double>::infinity();
  double high = std::numeric_limits<double>::infinity();
  SharedString text_low = {};
  SharedString text_end = {};  // The first text after the range.
};

// A conjunction of conditions. Ranges follow the other conditions, and wide ranges come last.
struct IndexPath {
  static constexpr std::size_t kConditionsMax = 12;

  std::vector<IndexCondition> conditions = {};
  // True if the conditions imply the rule, which then need not be evaluated.
  bool decides = false;
  // Lets the index leave out the conditions after the first that no other path shares. That saves
  // memory, and costs a message at most one evaluation for each node that it reaches.
  bool may_end_early = false;
};

// Returns at least one path. A message that matches the rule meets one of them, and every message
// meets a path without conditions. The same rule always gives the same paths.
std::vector<IndexPath> index_paths(const Expression& rule);

}  // namespace leveret::config::rule
