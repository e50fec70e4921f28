#include "config/rule/evaluate.h"

#include <algorithm>
#include <array>
#include <bit>
#include <cmath>
#include <optional>
#include <utility>

#include "config/rule/addresses.h"
#include "config/rule/like.h"
#include "config/rule/linear_regex.h"
#include "config/rule/text_functions.h"
#include "config/rule/unpack.h"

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
constexpr std::uint64_t kConvertedByteWork = 2;
constexpr std::uint64_t kShortParseWork = 64;  // an address or a time

Truth truth_of_order(Operator op, std::partial_ordering order) {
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

// dialects.h lists the differences.
[[gnu::noinline]] Truth compared_in_dialect(Dialect dialect, Operator op, const Value& a,
                                            const Value& b) {
  if (a.kind == Value::Kind::kNull || b.kind == Value::Kind::kNull) return Truth::kUnknown;
  const std::partial_ordering order = compare(a, b);
  if (order == std::partial_ordering::unordered)
    return known(dialect == Dialect::kAmqpSql && op == Operator::kNotEqual);
  if (a.kind == Value::Kind::kBoolean && op > Operator::kNotEqual) return Truth::kFalse;
  return truth_of_order(op, order);
}

Truth compared(Dialect dialect, Operator op, const Value& a, const Value& b, WorkBudget& budget) {
  if (!budget.spend(std::min(a.text.size(), b.text.size()) / kComparedBytesPerUnit)) {
    return Truth::kUnknown;
  }
  if (dialect != Dialect::kNative) return compared_in_dialect(dialect, op, a, b);
  const std::partial_ordering order = compare(a, b);
  return order == std::partial_ordering::unordered ? Truth::kUnknown : truth_of_order(op, order);
}

// For integers of which at least one has more than 64 bits. NULL: the result is not exact.
[[gnu::noinline]] Value calculate_wide(Operator op, const Value& a, const Value& b) {
  const auto is_whole = [](const Value& it) {
    return it.kind == Value::Kind::kInteger || it.is_wide();
  };
  if (!is_whole(a) || !is_whole(b)) return {};
  if (op == Operator::kAdd) return Value::of_wide(a.wide() + b.wide());
  if (op == Operator::kSubtract) return Value::of_wide(a.wide() - b.wide());
  if (op == Operator::kMultiply)
    return std::abs(a.real * b.real) < 0x1p120 ? Value::of_wide(a.wide() * b.wide()) : Value{};
  if (b.wide() == 0) return {};
  const WideInteger rest = a.wide() % b.wide();
  if (op == Operator::kRemainder) return Value::of_wide(rest);
  return rest == 0 ? Value::of_wide(a.wide() / b.wide()) : Value{};
}

Value absolute(const Value& value) {
  if (value.kind == Value::Kind::kInteger || value.is_wide())
    return value.real < 0 ? Value::of_wide(-value.wide()) : value;
  return value.is_number() ? Value::of_real(std::abs(value.real)) : Value{};
}

// For offsets and lengths. The result is small enough for sums.
std::optional<std::int64_t> position_in(const Value& value) {
  if (!value.is_number() || value.real != std::trunc(value.real)) return std::nullopt;
  return static_cast<std::int64_t>(std::clamp(value.real, -0x1p53, 0x1p53));
}

Truth are_distinct(const Value& a, const Value& b, WorkBudget& budget) {
  if (a.kind != b.kind && !(a.is_number() && b.is_number())) return Truth::kTrue;
  // A rule that looks for changes must not miss one in an array or an object.
  if (a.kind == Value::Kind::kOpaque) return Truth::kTrue;
  return a.kind == Value::Kind::kNull
             ? Truth::kFalse
             : compared(Dialect::kNative, Operator::kNotEqual, a, b, budget);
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

// The result has the sign of `a`, as in SQL.
Value remainder_of(const Value& a, const Value& b, WorkBudget& budget) {
  if (!a.is_number() || !b.is_number() || b.real == 0 || std::isinf(a.real)) return {};
  if (a.kind == Value::Kind::kInteger && b.kind == Value::Kind::kInteger) {
    return Value::of_integer(b.integer == -1 ? 0 : a.integer % b.integer);  // INT64_MIN would trap
  }
  // fmod() takes a step for each bit of the quotient.
  const double bits = std::max(0.0, std::logb(a.real) - std::logb(b.real));
  budget.spend(kNodeWork * static_cast<std::uint64_t>(bits));
  return Value::of_real(std::fmod(a.real, b.real));
}

// Negative numbers are in two's complement, so a mask works on signed and unsigned fields alike.
[[gnu::noinline]] Value common_bits(const Value& a, const Value& b) {
  const auto is_whole = [](const Value& it) {
    return it.is_wide() ||
           (it.is_number() && std::abs(it.real) <= 0x1p63 && it.real == std::trunc(it.real));
  };
  return is_whole(a) && is_whole(b) ? Value::of_wide(a.wide() & b.wide()) : Value{};
}

// For / and %.
Value divide_in_dialect(const Expression& part, const Value& a, const Value& b,
                        WorkBudget& budget) {
  const bool are_integers = a.kind == Value::Kind::kInteger && b.kind == Value::Kind::kInteger;
  if (part.op == Operator::kRemainder) return are_integers ? remainder_of(a, b, budget) : Value{};
  if (!a.is_number() || !b.is_number() || b.real == 0) return {};
  if (part.dialect != Dialect::kJms || !are_integers) return Value::of_real(a.real / b.real);
  // INT64_MIN / -1 would trap.
  return b.integer == -1 ? calculate(part.op, a, b) : Value::of_integer(a.integer / b.integer);
}

// The evaluation of one rule for one message.
class Evaluation {
 public:
  // `mismatches` may be null.
  Evaluation(FieldSource& message, std::vector<TypeMismatch>* mismatches)
      : message_(message), budget_(message.budget()), mismatches_(mismatches) {}

  Truth truth_of(const Expression& part) {
    if (!budget_.spend(kNodeWork)) return Truth::kUnknown;
    if (part.op == Operator::kAnd || part.op == Operator::kOr) {
      return junction(part, /*deciding=*/part.op == Operator::kOr);
    }
    if (part.op == Operator::kNot) {
      const Truth truth = truth_of(part.operands[0]);
      return truth == Truth::kUnknown ? truth : known(truth == Truth::kFalse);
    }
    if (part.op == Operator::kAny) return any_element(part);
    if (part.op >= Operator::kEqual) return predicate(part);
    const Value value = value_of(part);
    if (mismatches_ != nullptr) check_condition(part, value);
    return value.kind == Value::Kind::kBoolean ? known(value.integer != 0) : Truth::kUnknown;
  }

  Value value_for(const Expression& part, const Value& element) {
    element_ = element;
    Value value = value_of(part);
    if (has_met_problem() && value.kind == Value::Kind::kNull) value = Value::of_problem(problem_);
    return value;
  }

  bool has_met_problem() const { return problem_ != ReadProblem::kNone; }

  // Returns kNone if the condition has the `wanted` result, and a problem if it might have without
  // that problem. Otherwise returns nothing.
  [[gnu::cold]] std::optional<ReadProblem> obstacle_to(bool wanted, const Expression& part) {
    if (part.op == Operator::kNot) return obstacle_to(!wanted, part.operands[0]);
    if (part.op == Operator::kAny) return obstacle_in_elements(wanted, part);
    if (part.op == Operator::kAnd || part.op == Operator::kOr) {
      return combine_obstacles(
          (part.op == Operator::kAnd) == wanted, {0, part.operands.size()},
          [&](std::size_t i) { return obstacle_to(wanted, part.operands[i]); });
    }
    problem_ = ReadProblem::kNone;
    const Truth truth = truth_of(part);
    if (truth == known(wanted)) return ReadProblem::kNone;
    // CAST(x AS NUMBER) IS NULL has a reliable answer, but body.x IS NULL has none without the
    // body.
    const bool is_open = truth == Truth::kUnknown ? has_met_problem() : is_body_problem(problem_);
    return is_open ? std::optional(problem_) : std::nullopt;
  }

 private:
  template <typename ObstacleAt>
  std::optional<ReadProblem> combine_obstacles(bool needs_all,
                                               std::pair<std::size_t, std::size_t> range,
                                               const ObstacleAt& obstacle_at) {
    auto result = needs_all ? std::optional(ReadProblem::kNone) : std::nullopt;
    for (auto [i, end] = range; i < end && budget_.spend(1); ++i) {
      const std::optional<ReadProblem> one = obstacle_at(i);
      if (needs_all ? !one : one == ReadProblem::kNone) return one;
      if (one && one != ReadProblem::kNone) result = one;
    }
    return result;
  }

  std::optional<ReadProblem> obstacle_in_elements(bool wanted, const Expression& any) {
    const Elements elements = message_.get_each(*any.operands[1].field);
    const Value outer_element = element_;
    const auto result =
        combine_obstacles(!wanted, range_in(elements, any.operands[1]), [&](std::size_t i) {
          element_ = elements[i];
          positions_[any.variable] = static_cast<std::uint32_t>(i);
          if (any.variable == 0 || element_.exists()) return obstacle_to(wanted, any.operands[0]);
          return element_.is_unread() ? std::optional(element_.problem()) : std::nullopt;
        });
    element_ = outer_element;
    return result;
  }

  void note_problem_of(const Value& value) {
    if (value.is_unread()) [[unlikely]]
      problem_ = value.problem();
  }

  Value read(const Expression& field) {
    Value value = field.variable == 0 ? message_.get(*field.field) : member_of_variable(field);
    note_problem_of(value);
    return value;
  }

  // Returns the result of a conversion, and notes the problem if that is NULL.
  Value or_problem(const Value& result, ReadProblem problem) {
    if (result.kind == Value::Kind::kNull) problem_ = problem;
    return result;
  }

  Value value_of(const Expression& part) {
    if (!budget_.spend(kNodeWork)) return {};
    if (part.op == Operator::kField) return read(part);
    if (part.op == Operator::kConstant) return part.constant;
    if (part.op == Operator::kElement) {
      note_problem_of(element_);
      return element_;
    }
    if (part.op <= Operator::kRemainder) return arithmetic(part);
    if (part.op == Operator::kLength) return length_of(part.operands[0]);
    if (part.op == Operator::kToNumber) return to_number(part.operands[0]);
    if (part.op == Operator::kLower || part.op == Operator::kUpper) return with_changed_case(part);
    if (part.op < Operator::kEqual) return other_function(part);
    const Truth truth = truth_of(part);
    return truth == Truth::kUnknown ? Value{} : Value::of_boolean(truth == Truth::kTrue);
  }

  Value arithmetic(const Expression& part) {
    const Value a = value_of(part.operands[0]);
    const Value b = value_of(part.operands[1]);
    if (mismatches_ != nullptr) check_types(part.operands[0], a, part.operands[1], b);
    if (part.op == Operator::kBitAnd) return common_bits(a, b);
    if (part.op >= Operator::kDivide && part.dialect != Dialect::kNative)
      return divide_in_dialect(part, a, b, budget_);
    if (a.is_wide() || b.is_wide()) {
      if (const Value exact = calculate_wide(part.op, a, b); exact.is_number()) return exact;
    }
    return part.op == Operator::kRemainder ? remainder_of(a, b, budget_) : calculate(part.op, a, b);
  }

  Value length_of(const Expression& operand) {
    const TextStack::Scope scope(message_.texts());
    const Value value = value_of(operand);
    if (const auto size = value.array_size()) return Value::of_integer(*size);
    if (value.kind != Value::Kind::kText || !budget_.spend(value.text.size())) return {};
    return Value::of_integer(static_cast<std::int64_t>(count_characters(value.text)));
  }

  Value to_number(const Expression& operand) {
    const TextStack::Scope scope(message_.texts());
    const Value value = value_of(operand);
    if (value.is_number()) return value;
    if (value.kind == Value::Kind::kNull ||
        !budget_.spend(kNodeWork + value.text.size() * kConvertedByteWork))
      return {};
    return or_problem(number_in(value.text), ReadProblem::kNotNumber);
  }

  // The result lives until the caller's TextStack::Scope ends.
  Value with_changed_case(const Expression& call) {
    const Value value = value_of(call.operands[0]);
    const std::size_t size = value.text.size();
    if (value.kind != Value::Kind::kText || !budget_.spend(size * kConvertedByteWork)) return {};
    char* out = message_.texts().push(size);
    change_case(value.text, call.op == Operator::kLower ? LetterCase::kLower : LetterCase::kUpper,
                out);
    return Value::of_text({out, size});
  }

  // Text in the result lives until the caller's TextStack::Scope ends.
  [[gnu::noinline]] Value other_function(const Expression& call) {
    const Value value = value_of(call.operands[0]);
    if (call.op == Operator::kAbsolute) return absolute(value);
    if (call.op == Operator::kToTimestamp && value.is_number()) return value;
    const bool parses = call.op == Operator::kToTimestamp || call.op == Operator::kAddressKey;
    if (parses ? value.kind == Value::Kind::kNull : value.kind != Value::Kind::kText) return {};
    if (call.op == Operator::kSubstring) return substring(call, value.text);
    if (call.op == Operator::kUnpack) return unpack(call, value.text);
    budget_.spend(kShortParseWork);
    if (call.op == Operator::kToTimestamp)
      return or_problem(timestamp_in(value.text), ReadProblem::kNotTime);
    char* key = message_.texts().push(kAddressKeyBytes);
    return write_address_key(value.text, key) ? Value::of_text({key, kAddressKeyBytes})
                                              : or_problem({}, ReadProblem::kNotAddress);
  }

  // As in SQL, the positions before the first character count for the length.
  Value substring(const Expression& call, std::string_view text) {
    const auto start = position_in(value_of(call.operands[1]));
    const bool has_length = call.operands.size() > 2;
    const auto length = has_length ? position_in(value_of(call.operands[2])) : 0;
    if (!start || !length || *length < 0) return {};
    const auto bytes_of = [&](std::int64_t characters) {
      const std::size_t bytes =
          characters > 0 ? size_of_characters(text, static_cast<std::uint64_t>(characters)) : 0;
      budget_.spend(bytes * kConvertedByteWork);
      return bytes;
    };
    if (has_length) text = text.substr(0, bytes_of(*start + *length - 1));
    return Value::of_text(text.substr(bytes_of(*start - 1)));
  }

  Value unpack(const Expression& call, std::string_view bytes) {
    const std::int64_t offset = position_in(value_of(call.operands[1])).value_or(-1);
    if (offset < 0) return {};
    if (offset > std::ssize(bytes)) return or_problem({}, ReadProblem::kTooShort);
    const auto format = std::bit_cast<PackedFormat>(call.operands[2].constant.integer);
    const Value value = format.read(bytes.substr(static_cast<std::size_t>(offset)));
    budget_.spend(value.text.size() / kComparedBytesPerUnit);
    return or_problem(value, ReadProblem::kTooShort);
  }

  // The indexes of those values of a field that belong to the current element of its variable.
  std::pair<std::size_t, std::size_t> range_in(const Elements& all, const Expression& field) const {
    if (field.variable == 0) return {0, all.size};
    const std::size_t element = positions_[field.variable];
    return {all.start_of(element), all.start_of(element + 1)};
  }

  [[gnu::noinline]] Value member_of_variable(const Expression& field) {
    const Elements all = message_.get_each(*field.field);
    const auto [first, end] = range_in(all, field);
    return first < end ? all[first] : Value{};
  }

  Truth junction(const Expression& part, bool deciding) {
    Truth result = known(!deciding);
    for (const Expression& operand : part.operands) {
      const Truth truth = truth_of(operand);
      if (truth == known(deciding)) return truth;
      if (truth == Truth::kUnknown) result = truth;
    }
    return result;
  }

  Truth any_element(const Expression& any) {
    const Field& list = *any.operands[1].field;
    const Elements elements = message_.get_each(list);
    const Value outer_element = element_;
    const Field* outer_list = std::exchange(list_, &list);
    Truth result = Truth::kFalse;
    for (auto [i, end] = range_in(elements, any.operands[1]);
         i < end && result != Truth::kTrue && !budget_.exceeded(); ++i) {
      element_ = elements[i];
      positions_[any.variable] = static_cast<std::uint32_t>(i);
      const bool lacks_array = any.variable != 0 && !element_.exists() && budget_.spend(kNodeWork);
      if (lacks_array) note_problem_of(element_);
      result = std::max(result, lacks_array ? Truth::kUnknown : truth_of(any.operands[0]));
    }
    element_ = outer_element;
    list_ = outer_list;
    return result;
  }

  Truth predicate(const Expression& part) {
    const TextStack::Scope scope(message_.texts());
    const Value value = value_of(part.operands[0]);
    const auto with_operand = [&](Operator op, std::size_t i) {
      const TextStack::Scope operand_scope(message_.texts());
      const Value other = value_of(part.operands[i]);
      if (mismatches_ != nullptr) check_types(part.operands[0], value, part.operands[i], other);
      if (op != Operator::kLike) return compared(part.dialect, op, value, other, budget_);
      if (value.kind != Value::Kind::kText) return Truth::kUnknown;
      return known(like_matches(other.text, value.text, budget_));
    };
    switch (part.op) {
      case Operator::kIsNull:
        return known(value.kind == Value::Kind::kNull);
      case Operator::kExists:
        return value.is_unread() ? Truth::kUnknown : known(value.exists());
      case Operator::kIsDistinct:
        return are_distinct(value, value_of(part.operands[1]), budget_);
      case Operator::kRegex:
        return value.kind == Value::Kind::kText ? known(part.regex().occurs_in(value.text, budget_))
                                                : Truth::kUnknown;
      case Operator::kBetween:
        return std::min(with_operand(Operator::kGreaterOrEqual, 1),
                        with_operand(Operator::kLessOrEqual, 2));
      case Operator::kIn: {
        Truth result = Truth::kFalse;
        for (std::size_t i = 1; i < part.operands.size() && result != Truth::kTrue; ++i) {
          result = std::max(result, with_operand(Operator::kEqual, i));
        }
        if (part.dialect != Dialect::kNative && value.kind != Value::Kind::kNull)
          return known(result == Truth::kTrue);
        return result;
      }
      default:
        return with_operand(part.op, 1);
    }
  }

  // A value that stands alone as a condition is compared with TRUE.
  [[gnu::cold]] void check_condition(const Expression& part, const Value& value) {
    check_types(part, value, {}, Value::of_boolean(true));
  }

  void check_types(const Expression& left, const Value& a, const Expression& right,
                   const Value& b) {
    constexpr std::size_t kMismatchesMax = 5;
    const bool text_is_left = a.kind == Value::Kind::kText;
    const Value& other = text_is_left ? b : a;
    const bool is_boolean = other.kind == Value::Kind::kBoolean;
    if ((!text_is_left && b.kind != Value::Kind::kText) || (!is_boolean && !other.is_number()))
      return;
    const auto field_of = [this](const Expression& part) {
      return part.op == Operator::kElement ? list_ : part.field.get();
    };
    const TypeMismatch found{field_of(text_is_left ? left : right),
                             field_of(text_is_left ? right : left), is_boolean};
    if (mismatches_->size() < kMismatchesMax &&
        std::find(mismatches_->begin(), mismatches_->end(), found) == mismatches_->end()) {
      mismatches_->push_back(found);
    }
  }

  FieldSource& message_;
  WorkBudget& budget_;
  std::vector<TypeMismatch>* const mismatches_;
  // The field of the innermost kAny, and its value that is being tested.
  const Field* list_ = nullptr;
  Value element_;
  // For each variable, the index of its element among all values of its field.
  std::array<std::uint32_t, kVariablesMax + 1> positions_{};
  ReadProblem problem_ = ReadProblem::kNone;  // The last one that was met.
};

}  // namespace

bool holds(const Expression& rule, FieldSource& message) {
  return Evaluation(message, nullptr).truth_of(rule) == Truth::kTrue &&
         !message.budget().exceeded();
}

RuleResult apply_rule(const Expression& rule, FieldSource& message) {
  WorkBudget& budget = message.budget();
  const WorkBudget before = budget;
  Evaluation evaluation(message, nullptr);
  const Truth truth = evaluation.truth_of(rule);
  if (budget.exceeded()) return {};
  if (truth == Truth::kTrue || !evaluation.has_met_problem()) return {truth == Truth::kTrue};
  const WorkBudget after = std::exchange(budget, before);
  const ReadProblem problem = evaluation.obstacle_to(true, rule).value_or(ReadProblem::kNone);
  if (budget.spent() < after.spent()) budget = after;
  return {false, budget.exceeded() ? ReadProblem::kNone : problem};
}

Value compute(const Expression& part, const Value& element, FieldSource& message) {
  return Evaluation(message, nullptr).value_for(part, element);
}

std::vector<TypeMismatch> find_type_mismatches(const Expression& rule, FieldSource& message) {
  std::vector<TypeMismatch> mismatches;
  Evaluation(message, &mismatches).truth_of(rule);
  return mismatches;
}

}  // namespace leveret::config::rule
