#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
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
  // It is for Test::kNull, so it is read even if the message lacks the field. Its key says so.
  bool expects_null = false;
  // While the condition of a kAny is planned: 1 + the variable that picks one of the values, or 0.
  std::uint8_t picked_by = 0;
  std::uint8_t variable = 0;  // The variable of ANY(...) from which the field starts, or 0.
  // One element of an array must meet all conditions of a path that have the same group. The key
  // includes the group. 0 is none.
  std::uint16_t group = 0;
};

struct IndexCondition {
  enum class Test : std::uint8_t {
    kEqual,
    kNotNull,
    kNull,
    kWord,  // The text contains `text_low`.
    kNumberRange,
    kTextRange,
    kReversedTextRange,  // The text is read from its end, which makes a suffix a range.
  };

  // Copies the text of `value`. Opaque values are equal if their `integer` and `text` are.
  static IndexCondition equal(Subject subject, const Value& value);

  // Whether the index chooses its place in a path, from the rules that it already has.
  bool is_movable() const { return test >= Test::kNull; }
  bool is_range() const { return test >= Test::kNumberRange; }
  // Estimates the share of messages that meet the condition, from 0 to 1.
  double breadth() const;
  bool is_wide() const { return is_range() && breadth() == 1; }

  Subject subject;
  Test test = Test::kNotNull;
  Value value = {};  // For kEqual. Its text points into `text_low`.
  // Both bounds belong to the range.
  double low = -std::numeric_limits<double>::infinity();
  double high = std::numeric_limits<double>::infinity();
  SharedString text_low = {};
  SharedString text_end = {};  // The first text after the range.
  // For a kEqual that stands for a list: an equality for each of its values. See SharedLists.
  std::shared_ptr<const std::vector<IndexCondition>> list = {};
  bool follows_lists =
      false;  // It is one of several alternatives, which must not each copy a list.
};

// A conjunction of conditions. The movable ones follow the others, the narrowest first.
struct IndexPath {
  static constexpr std::size_t kConditionsMax = 12;

  std::vector<IndexCondition> conditions = {};
  // True if the conditions imply the rule, which then need not be evaluated.
  bool decides = false;
  // Lets the index leave out the conditions after the first that no other path shares. That saves
  // memory, and costs a message at most one evaluation for each node that it reaches.
  bool may_end_early = false;
};

// Gets the paths of each term of an AND that is too large for the index. Returns the positions of
// the terms, the most selective first. The last ones are then left out. It may replace a term by an
// equivalent one.
using RankTerms = std::function<std::vector<std::size_t>(std::vector<std::vector<IndexPath>>&)>;

// Returns at least one path. A message that matches the rule meets one of them, and every message
// meets a path without conditions. The same rule and ranks always give the same paths.
std::vector<IndexPath> index_paths(const Expression& rule, const RankTerms& rank);

}  // namespace leveret::config::rule
