#pragma once

#include "config/rule/expression.h"
#include "config/rule/work_budget.h"

namespace leveret::config::rule {

// The fields of one message.
class FieldSource {
 public:
  virtual ~FieldSource() = default;
  // NULL if the message does not have it. Text stays valid while the message is looked at.
  virtual Value get(const Field& field) = 0;
  // Shared by all rules that look at the message. get() charges it, too.
  WorkBudget& budget() { return budget_; }

 private:
  WorkBudget budget_;
};

// Whether the rule is true, not false or unknown. Allocates nothing, and asks for no field behind
// the operand that decides an AND or OR. Returns false at once when the message's budget is
// exceeded, so the caller has to check that before it trusts the result.
bool holds(const Expression& rule, FieldSource& message);

}  // namespace leveret::config::rule
