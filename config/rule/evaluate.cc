#include "config/rule/evaluate.h"

#include <algorithm>

#include "config/rule/like.h"

namespace leveret::config::rule {
namespace {

// In this order AND is the minimum and OR the maximum.
enum class Truth : std::uint8_t { kFalse, kUnknown, kTrue };

Truth known(bool value) {
  return value ? Truth::kTrue : Truth::kFalse;
}

// Units of a WorkBudget.
constexpr std::uint64_t kNodeWork = 8;
constexpr std::uint64_t kComparedBytesPerUnit = 16;

Truth compared(Operator op, const Value& a, const Value& b, WorkBudget& budget) {
  if (!budget.spend(std::min(a.text.size(), b.text.size()) / kComparedBytesPerUnit)) {
    return Truth::kUnknown;
  }
  const std::partial_ordering order = compare(a, b);
  if (order == std::partial_ordering::unordered) return Truth::kUnknown;
  switch (op) {
    case Operator::kEqual:
      return known(std::is_eq(order));
    case Operator::kLess:
      return known(std::is_lt(order));
    case Operator::kLessOrEqual:
      return known(std::is_lteq(order));
    case Operator::kGreater:
      return known(std::is_gt(order));
    case Operator::kGreaterOrEqual:
      return known(std::is_gteq(order));
    default:
      return known(std::is_neq(order));
  }
}

// Integer arithmetic is exact while the result is an integer of 64 bits. Otherwise it uses doubles.
Value calculate(Operator op, const Value& a, const Value& b) {
  if (!a.is_number() || !b.is_number()) return {};
  bool exact = a.kind == Value::Kind::kInteger && b.kind == Value::Kind::kInteger;
  std::int64_t whole = 0;
  double real = 0;
  if (op == Operator::kAdd) {
    exact = exact && !__builtin_add_overflow(a.integer, b.integer, &whole);
    real = a.real + b.real;
  } else if (op == Operator::kSubtract) {
    exact = exact && !__builtin_sub_overflow(a.integer, b.integer, &whole);
    real = a.real - b.real;
  } else if (op == Operator::kMultiply || b.real == -1) {  // INT64_MIN / -1 would trap
    exact = exact && !__builtin_mul_overflow(a.integer, b.integer, &whole);
    real = a.real * b.real;
  } else {
    if (b.real == 0) return {};
    exact = exact && a.integer % b.integer == 0;
    if (exact) whole = a.integer / b.integer;
    real = a.real / b.real;
  }
  return exact ? Value::of_integer(whole) : Value::of_real(real);
}

Truth truth_of(const Expression& part, FieldSource& message);

Value value_of(const Expression& part, FieldSource& message) {
  if (!message.budget().spend(kNodeWork)) return {};
  if (part.op == Operator::kField) return message.get(*part.field);
  if (part.op == Operator::kConstant) return part.constant;
  if (part.op <= Operator::kDivide) {
    return calculate(part.op, value_of(part.operands[0], message),
                     value_of(part.operands[1], message));
  }
  const Truth truth = truth_of(part, message);
  return truth == Truth::kUnknown ? Value{} : Value::of_boolean(truth == Truth::kTrue);
}

Truth junction(const Expression& part, bool deciding, FieldSource& message) {
  Truth result = known(!deciding);
  for (const Expression& operand : part.operands) {
    const Truth truth = truth_of(operand, message);
    if (truth == known(deciding)) return truth;
    if (truth == Truth::kUnknown) result = truth;
  }
  return result;
}

Truth predicate(const Expression& part, FieldSource& message) {
  const auto operand = [&](std::size_t i) { return value_of(part.operands[i], message); };
  const Value value = operand(0);
  WorkBudget& budget = message.budget();
  switch (part.op) {
    case Operator::kIsNull:
      return known(value.kind == Value::Kind::kNull);
    case Operator::kLike:
      if (value.kind != Value::Kind::kText) return Truth::kUnknown;
      return known(like_matches(operand(1).text, value.text, budget));
    case Operator::kBetween:
      return std::min(compared(Operator::kGreaterOrEqual, value, operand(1), budget),
                      compared(Operator::kLessOrEqual, value, operand(2), budget));
    case Operator::kIn: {
      Truth result = Truth::kFalse;
      for (std::size_t i = 1; i < part.operands.size() && result != Truth::kTrue; ++i) {
        result = std::max(result, compared(Operator::kEqual, value, operand(i), budget));
      }
      return result;
    }
    default:
      return compared(part.op, value, operand(1), budget);
  }
}

Truth truth_of(const Expression& part, FieldSource& message) {
  if (!message.budget().spend(kNodeWork)) return Truth::kUnknown;
  if (part.op == Operator::kAnd || part.op == Operator::kOr) {
    return junction(part, /*deciding=*/part.op == Operator::kOr, message);
  }
  if (part.op == Operator::kNot) {
    const Truth truth = truth_of(part.operands[0], message);
    return truth == Truth::kUnknown ? truth : known(truth == Truth::kFalse);
  }
  if (part.op >= Operator::kEqual) return predicate(part, message);
  const Value value = value_of(part, message);
  return value.kind == Value::Kind::kBoolean ? known(value.integer != 0) : Truth::kUnknown;
}

}  // namespace

bool holds(const Expression& rule, FieldSource& message) {
  return truth_of(rule, message) == Truth::kTrue && !message.budget().exceeded();
}

}  // namespace leveret::config::rule
