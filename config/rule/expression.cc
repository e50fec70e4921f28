#include "config/rule/expression.h"

#include <charconv>

namespace leveret::config::rule {
namespace {

std::string spelling(const Value& value) {
  if (value.kind == Value::Kind::kText) return "'" + std::string(value.text);
  if (value.kind == Value::Kind::kInteger) return std::to_string(value.integer);
  if (value.kind == Value::Kind::kBoolean) return value.integer != 0 ? "true" : "false";
  if (value.kind != Value::Kind::kReal) return "null";
  std::array<char, 400> digits{};  // the longest double has 327 without an exponent
  return {digits.begin(),
          std::to_chars(digits.begin(), digits.end(), value.real, std::chars_format::fixed).ptr};
}

}  // namespace

std::string fingerprint(const Expression& rule) {
  std::string inner;
  if (rule.op == Operator::kConstant) inner = spelling(rule.constant);
  if (rule.field) inner = static_cast<char>(rule.field->kind) + rule.field->name;
  // In a dialect, 7 / 2 and 7 / 2.0 may differ. See also Value::of_unsigned().
  if (rule.dialect != Dialect::kNative) {
    inner.insert(0, std::string{'#', static_cast<char>(rule.dialect),
                                static_cast<char>(rule.constant.kind)} +
                        std::to_string(rule.constant.integer) + ":");
  }
  for (const Expression& operand : rule.operands) inner += fingerprint(operand);
  return static_cast<char>(rule.op) + std::to_string(inner.size()) + ":" + inner;
}

}  // namespace leveret::config::rule
