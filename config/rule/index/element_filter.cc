#include "config/rule/index/element_filter.h"

#include <algorithm>
#include <cstdint>
#include <string_view>

#include "config/rule/index/nodes.h"
#include "config/rule/like.h"

namespace leveret::config::rule {
namespace {

// It is true for every value with which a search follows the condition's edge.
bool meets_condition(const Value& value, const IndexCondition& condition, WorkBudget& budget) {
  using Test = IndexCondition::Test;
  const std::string_view low = condition.text_low.view();
  switch (condition.test) {
    case Test::kEqual:
      return NodesByConstant::normalize(value) == NodesByConstant::normalize(condition.value);
    case Test::kNotNull:
    case Test::kNull:
      return (value.kind == Value::Kind::kNull) == (condition.test == Test::kNull);
    case Test::kWord:
      return contains_word(value.text, low, budget);
    case Test::kNumberRange:
      return value.is_number() && value.real >= condition.low && value.real <= condition.high;
    case Test::kTextRange:
      return value.kind == Value::Kind::kText && value.text >= low &&
             std::min(value.text, kAboveAllText) < condition.text_end.view();
    case Test::kReversedTextRange:
      return value.text.size() >= low.size() &&
             std::equal(low.begin(), low.end(), value.text.rbegin());
  }
  return true;
}

}  // namespace

ElementFilter::ElementFilter(std::span<const IndexCondition> conditions, const Elements& values,
                             FieldSource& message)
    : conditions_(conditions), values_(values), message_(message) {
  for (std::size_t i = 0; i < conditions.size(); ++i)
    tested_[i] = message.get_each(*conditions[i].subject.field);
}

bool ElementFilter::accepts(std::size_t index) {
  for (; values_.start_of(next_element_) <= index; ++next_element_) {
    is_accepted_ = true;
    for (std::size_t i = 0; i < conditions_.size() && is_accepted_; ++i)
      is_accepted_ = element_meets(conditions_[i], tested_[i], next_element_);
  }
  return is_accepted_;
}

bool ElementFilter::element_meets(const IndexCondition& condition, const Elements& tested,
                                  std::size_t element) {
  const std::uint64_t work = 4 + condition.text_low.view().size() / 16;
  const Expression* function = condition.subject.function.get();
  WorkBudget& budget = message_.budget();
  const std::size_t first = tested.start_of(element);
  const std::size_t end = tested.start_of(element + 1);
  // In a damaged body a field may have too few values, and is then NULL.
  if (first == end) return budget.spend(work) && condition.subject.expects_null;
  for (std::size_t i = first; i < end && budget.spend(work); ++i) {
    const TextStack::Scope scope(message_.texts());
    const Value value = function ? compute(*function, tested[i], message_) : tested[i];
    if (value.is_unread() || meets_condition(value, condition, budget)) return true;
  }
  return false;
}

}  // namespace leveret::config::rule
