#include "tests/unit/exchange/naive_rule.h"

#include <fnmatch.h>

#include "protocol/field_table.h"

namespace leveret::exchange {
namespace {

std::string draw_text(std::mt19937& random, std::string_view letters) {
  std::string text;
  for (auto size = random() % 5; size > 0; --size) text += letters[random() % letters.size()];
  return text;
}

NaiveValue draw_value(std::mt19937& random) {
  const auto kind = random() % 10;
  if (kind == 0) return {};
  if (kind == 1) return random() % 2 == 0;
  if (kind < 5) return draw_text(random, "xy");
  return static_cast<double>(random() % 7) / 2 - 1;
}

std::string spell(const NaiveValue& value, char quote, std::mt19937& random) {
  if (const auto* text = std::get_if<std::string>(&value)) return quote + *text + quote;
  if (const auto* truth = std::get_if<bool>(&value)) return *truth ? "true" : "false";
  const auto* number = std::get_if<double>(&value);
  if (number == nullptr) return "null";
  const int whole = static_cast<int>(*number);
  return whole == *number && random() % 2 == 0 ? std::to_string(whole) : std::to_string(*number);
}

NaiveValue operate(const std::string& op, const NaiveValue& a, const NaiveValue& b) {
  if (op == "AND" || op == "OR") {
    const NaiveValue deciding(op == "OR");
    if (a == deciding || b == deciding) return op == "OR";
    return a == b && std::holds_alternative<bool>(a) ? a : NaiveValue();
  }
  if (a.index() != b.index() || a.index() == 0) return {};
  if (op.find_first_of("<=>") == 0) return op.find(a < b ? '<' : a > b ? '>' : '=') != op.npos;
  if (!std::holds_alternative<double>(a)) return {};
  const double x = std::get<double>(a);
  const double y = std::get<double>(b);
  if (op == "/") return y == 0 ? NaiveValue() : NaiveValue(x / y);
  return op == "+" ? x + y : op == "-" ? x - y : x * y;
}

NaiveRule join(const NaiveRule& a, const std::string& op, const NaiveRule& b) {
  return {"(" + a.text + " " + op + " " + b.text + ")", [=](const NaiveMessage& message) {
            return operate(op, a.value(message), b.value(message));
          }};
}

NaiveRule constant(const NaiveValue& value, std::mt19937& random) {
  return {spell(value, '\'', random), [=](const NaiveMessage&) { return value; }};
}

NaiveRule draw_field(std::mt19937& random) {
  const auto i = random() % 3;
  return {std::string(random() % 3 == 0 ? "body." : "") + "abc"[i],
          [=](const NaiveMessage& message) { return message.fields[i]; }};
}

NaiveRule draw_operand(std::mt19937& random, bool mostly_field) {
  if (random() % 8 == 0)
    return join(draw_field(random), {"+-*/"[random() % 4]}, draw_field(random));
  return (random() % 5 != 0) == mostly_field ? draw_field(random)
                                             : constant(draw_value(random), random);
}

NaiveRule draw_like(const NaiveRule& value, const std::string& keyword, std::mt19937& random) {
  const std::string pattern = draw_text(random, "xy%%_");
  std::string glob = pattern;
  for (char& c : glob) c = c == '%' ? '*' : c == '_' ? '?' : c;
  return {value.text + keyword + "'" + pattern + "'", [=](const NaiveMessage& message) {
            const NaiveValue found = value.value(message);
            const auto* text = std::get_if<std::string>(&found);
            return text == nullptr ? NaiveValue()
                                   : NaiveValue(fnmatch(glob.c_str(), text->c_str(), 0) == 0);
          }};
}

// Its meaning is that without `negation`.
NaiveRule draw_predicate(std::mt19937& random, const std::string& negation) {
  const NaiveRule a = draw_operand(random, true);
  const NaiveRule b = draw_operand(random, false);
  const NaiveRule c = draw_operand(random, false);
  switch (random() % 9) {
    case 0:
      return {a.text + negation + "BETWEEN " + b.text + " AND " + c.text,
              join(join(a, ">=", b), "AND", join(a, "<=", c)).value};
    case 1:
      return {a.text + negation + "IN (" + b.text + ", " + c.text + ")",
              join(join(a, "=", b), "OR", join(a, "=", c)).value};
    case 2:
      return {a.text + " IS" + negation + "NULL", [=](const NaiveMessage& message) {
                return NaiveValue(a.value(message).index() == 0);
              }};
    case 3:
      return draw_like(a, negation + "LIKE ", random);
    default: {
      constexpr std::array kOperators{"=", "=", "<>", "<", "<=", ">", ">="};
      const NaiveRule plain = random() % 10 == 0
                                  ? draw_field(random)
                                  : join(a, kOperators[random() % kOperators.size()], b);
      return {negation + plain.text, plain.value};
    }
  }
}

}  // namespace

NaiveMessage draw_message(std::mt19937& random) {
  NaiveMessage message;
  protocol::FieldTableBuilder headers;
  for (std::size_t i = 0; i < 3; ++i) {
    const std::string name{"abc"[i]};
    const NaiveValue& value = message.fields[i] = draw_value(random);
    if (const auto* text = std::get_if<std::string>(&value)) headers.string(name, *text);
    if (const auto* truth = std::get_if<bool>(&value)) headers.boolean(name, *truth);
    if (const auto* number = std::get_if<double>(&value)) {
      const int whole = static_cast<int>(*number);
      whole == *number ? headers.int32(name, whole) : headers.real(name, *number);
    }
    message.body += (i == 0 ? "{\"" : ", \"") + name + "\": " + spell(value, '"', random);
  }
  message.body += "}";
  message.headers = headers.take();
  return message;
}

NaiveRule draw_rule(std::mt19937& random, int depth) {
  const bool negated = random() % 6 == 0;
  const std::string negation = negated ? " NOT " : " ";
  NaiveRule rule;
  if (depth == 0 || random() % 3 == 0) {
    rule = draw_predicate(random, negation);
  } else {
    rule = join(draw_rule(random, depth - 1), random() % 2 == 0 ? "AND" : "OR",
                draw_rule(random, depth - 1));
    rule.text = negation + rule.text;
  }
  if (negated) rule.value = join(rule, "=", constant(false, random)).value;
  return rule;
}

}  // namespace leveret::exchange
