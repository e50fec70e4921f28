#pragma once

#include <cstddef>
#include <string_view>
#include <vector>

#include "config/rule/expression.h"
#include "config/rule/text_stack.h"
#include "config/rule/work_budget.h"

namespace leveret::config::rule {

// Where the values of fields with [*] are collected.
struct ElementStorage {
  std::vector<Value> values;
  // For a field that starts from a variable: where the values of each of its elements begin.
  std::vector<std::size_t> starts;

  // A walk calls enter() after each [*], and add() where it ends. `left` is the number of steps of
  // the path that it has not taken.
  void enter(const Field& field, std::size_t left) {
    if (field.variable_steps != 0 && field.variable_steps + left == field.path.size())
      starts.push_back(values.size());
  }
  void add(const Field& field, std::size_t left, const Value& value) {
    // The path has ended before the variable, whose own field therefore has one value here too.
    if (field.variable_steps + left > field.path.size()) starts.push_back(values.size());
    values.push_back(value);
  }
};

// The values of a field with [*]. They stay valid until the next message. This is not a span,
// because the storage grows when another field is read.
struct Elements {
  const ElementStorage* storage = nullptr;
  std::size_t first = 0;
  std::size_t size = 0;
  std::size_t first_start = 0;
  std::size_t start_count = 0;

  Value operator[](std::size_t i) const { return storage->values[first + i]; }
  // The index of the first value that belongs to this element of the field's variable.
  std::size_t start_of(std::size_t element) const {
    return element < start_count ? storage->starts[first_start + element] - first : size;
  }
};

// Picks members of a table or a JSON object by their names.
class MemberVisitor {
 public:
  // The number of names that it still looks for.
  virtual std::size_t missing() const = 0;
  // Returns where the member's value must be written, or null if the member is not wanted.
  virtual Value* place_for(std::string_view name) = 0;
  // Takes the place of all members if the body cannot be read.
  virtual void note_unread(ReadProblem problem) = 0;

 protected:
  ~MemberVisitor() = default;
};

// The fields of one message.
class FieldSource {
 public:
  virtual ~FieldSource() = default;
  // Returns NULL if the message lacks the field, and Value::of_problem() if it cannot tell. Text
  // stays valid until the next message.
  virtual Value get(const Field& field) = 0;
  // Returns the values of a field with [*]. An empty array adds no value. Where the path ends early
  // or [*] meets something other than an array, it adds one NULL.
  virtual Elements get_each(const Field& field) = 0;
  // Shows the visitor the members of the object to which the first `steps` of the field's path
  // lead. With 0 steps, that is the body or the table of headers. Returns false if the list may be
  // incomplete. The caller must then use get() instead.
  virtual bool list_members(const Field& /*field*/, std::size_t /*steps*/, MemberVisitor&) {
    return false;
  }
  // All rules for one message share this budget. get() also charges it.
  WorkBudget& budget() { return budget_; }
  TextStack& texts() { return texts_; }

 private:
  WorkBudget budget_;
  TextStack texts_;
};

// Returns true if the rule is true, and false if it is false or unknown. AND and OR short-circuit.
// It allocates only while the buffers of `message` grow, and for LOWER and UPPER of more than 64
// KiB. It also returns false as soon as the message's budget is exceeded, so the caller must check
// the budget before it trusts the result.
bool holds(const Expression& rule, FieldSource& message);

struct RuleResult {
  bool holds = false;
  // Set if the rule does not hold, but might if it had been able to read everything.
  ReadProblem problem = ReadProblem::kNone;
};

// As holds(). A rule that meets a problem is evaluated twice, and charged once.
RuleResult apply_rule(const Expression& rule, FieldSource& message);

// Returns the value of a part of a rule, in which kElement stands for `element`. Text in the result
// lives until the caller's TextStack::Scope ends.
Value compute(const Expression& part, const Value& element, FieldSource& message);

// A place where a rule has met text and a number or a boolean. The pointers lead into the rule.
// Each is null if that side is not simply a field.
struct TypeMismatch {
  const Field* text = nullptr;
  const Field* other = nullptr;
  bool is_boolean = false;

  bool operator==(const TypeMismatch&) const = default;
};

// Evaluates the rule as holds() does, and returns its first few distinct mismatches.
std::vector<TypeMismatch> find_type_mismatches(const Expression& rule, FieldSource& message);

}  // namespace leveret::config::rule
