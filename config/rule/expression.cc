#include "config/rule/expression.h"

#include <algorithm>
#include <charconv>

namespace leveret::config::rule {
namespace {

std::string spelling(const Value& value) {
  if (value.kind == Value::Kind::kText) return "'" + std::string(value.text);
  if (value.kind == Value::Kind::kInteger) return std::to_string(value.integer);
  if (value.kind == Value::Kind::kBoolean) return value.integer != 0 ? "true" : "false";
  if (value.kind != Value::Kind::kReal) return "null";
  std::array<char, 400> digits{};  // the longest double has 327 without an exponent
  const std::string rounded(
      digits.begin(),
      std::to_chars(digits.begin(), digits.end(), value.real, std::chars_format::fixed).ptr);
  return value.integer == 0 ? rounded : rounded + "+" + std::to_string(value.integer);
}

}  // namespace

std::string fingerprint(const Expression& rule) {
  using enum Operator;
  std::string inner;
  if (rule.op == kConstant) inner = spelling(rule.constant);
  if (rule.field) inner = static_cast<char>(rule.field->kind) + rule.field->name;
  // In a dialect, 7 / 2 and 7 / 2.0 may differ.
  if (rule.dialect != Dialect::kNative)
    inner.insert(0, std::string{'#', static_cast<char>(rule.dialect),
                                static_cast<char>(rule.constant.kind)});
  if (rule.variable != 0) inner.insert(0, std::string{'@', static_cast<char>(rule.variable)});

  std::vector<std::string> parts;
  parts.reserve(rule.operands.size());
  for (const Expression& operand : rule.operands) parts.push_back(fingerprint(operand));
  Operator op = rule.op;
  if (op == kGreater || op == kGreaterOrEqual) {
    op = op == kGreater ? kLess : kLessOrEqual;
    std::swap(parts[0], parts[1]);
  } else if (op == kAnd || op == kOr || op == kIn || op == kEqual || op == kNotEqual ||
             op == kIsDistinct) {
    std::sort(parts.begin() + (op == kIn ? 1 : 0), parts.end());
  }
  for (const std::string& part : parts) inner += part;
  return static_cast<char>(op) + std::to_string(inner.size()) + ":" + inner;
}

}  // namespace leveret::config::rule
