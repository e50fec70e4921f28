#pragma once

#include "config/rule/expression.h"

namespace leveret::config::rule {

// The fields of one message.
class FieldSource {
 public:
  virtual ~FieldSource() = default;
  // NULL if the message does not have it. Text stays valid while the message is looked at.
  virtual Value get(const Field& field) = 0;
};

// Whether the rule is true, not false or unknown. Allocates nothing, and asks for no field behind
// the operand that decides an AND or OR.
bool holds(const Expression& rule, FieldSource& message);

}  // namespace leveret::config::rule
