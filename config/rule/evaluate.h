#pragma once

#include "config/rule/expression.h"
#include "config/rule/work_budget.h"

namespace leveret::config::rule {

// The fields of one message.
class FieldSource {
 public:
  virtual ~FieldSource() = default;
  // Returns NULL if the message lacks the field. Text stays valid until the next message.
  virtual Value get(const Field& field) = 0;
  // All rules for one message share this budget. get() also charges it.
  WorkBudget& budget() { return budget_; }

 private:
  WorkBudget budget_;
};

// Returns true if the rule is true, and false if it is false or unknown. It allocates nothing, and
// AND and OR short-circuit. It also returns false as soon as the message's budget is exceeded, so
// the caller must check the budget before it trusts the result.
bool holds(const Expression& rule, FieldSource& message);

}  // namespace leveret::config::rule
