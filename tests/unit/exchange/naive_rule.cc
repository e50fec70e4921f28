#include "tests/unit/exchange/naive_rule.h"

#include <cctype>
#include <cmath>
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
  if (kind < 5) return draw_text(random, kind == 2 ? "X11" : "xy");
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
  if (op == "%") return y == 0 ? NaiveValue() : NaiveValue(std::fmod(x, y));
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

NaiveRule negated(const NaiveRule& rule) {
  return {rule.text,
          [=](const NaiveMessage& message) { return operate("=", rule.value(message), false); }};
}

std::string draw_root(std::mt19937& random) {
  return random() % 3 == 0 ? "body." : "";
}

NaiveRule draw_field(std::mt19937& random) {
  const auto i = random() % 3;
  const std::string root = draw_root(random);
  if (random() % 8 == 0) {
    return {root + (i == 0 ? "t[0]" : "r[" + std::to_string(i) + "].v"),
            [=](const NaiveMessage& message) {
              return message.list && i < message.list->size() ? (*message.list)[i] : NaiveValue();
            }};
  }
  return {root + (random() % 4 == 0 ? "m." : "") + "abc"[i],
          [=](const NaiveMessage& message) { return message.fields[i]; }};
}

NaiveValue call(const std::string& function, NaiveValue value) {
  if (function == "CAST" && std::holds_alternative<double>(value)) return value;
  auto* text = std::get_if<std::string>(&value);
  if (text == nullptr) return {};
  if (function == "length") return static_cast<double>(text->size());
  if (function == "CAST") {
    const bool is_number = !text->empty() && text->find_first_not_of('1') == text->npos;
    return is_number ? NaiveValue(std::stod(*text)) : NaiveValue();
  }
  for (char& c : *text)
    c = static_cast<char>(function == "LOWER" ? std::tolower(c) : std::toupper(c));
  return value;
}

NaiveRule draw_call(const NaiveRule& argument, std::mt19937& random) {
  const std::string function = std::array{"LOWER", "Upper", "length", "CAST"}[random() % 4];
  return {function + "(" + argument.text + (function == "CAST" ? " AS NUMBER)" : ")"),
          [=](const NaiveMessage& message) { return call(function, argument.value(message)); }};
}

NaiveRule draw_list_length(std::mt19937& random) {
  return {"LENGTH(" + draw_root(random) + "t)", [](const NaiveMessage& message) {
            return message.list ? NaiveValue(static_cast<double>(message.list->size()))
                                : NaiveValue();
          }};
}

NaiveRule draw_operand(std::mt19937& random, bool mostly_field) {
  if (random() % 8 == 0)
    return join(draw_field(random), {"+-*/%"[random() % 5]}, draw_field(random));
  if (random() % 8 == 0) return draw_call(draw_field(random), random);
  if (random() % 30 == 0) return draw_list_length(random);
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
NaiveRule draw_predicate(std::mt19937& random, const std::string& negation, const NaiveRule& a) {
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

NaiveRule for_any(const NaiveRule& test) {
  return {test.text, [=](NaiveMessage message) {
            NaiveValue result = false;
            for (const NaiveValue& one : message.list.value_or(std::vector<NaiveValue>(1))) {
              message.element = one;
              result = operate("OR", result, test.value(message));
            }
            return result;
          }};
}

// A condition on the elements of an array.
NaiveRule draw_any(std::mt19937& random) {
  const std::string root = draw_root(random);
  const bool in_tables = random() % 2 == 0;
  NaiveRule element{root + (in_tables ? "r[*].v" : "t[*]"),
                    [](const NaiveMessage& message) { return message.element; }};
  const bool negates = random() % 4 == 0;
  const std::string negation = negates ? " NOT " : " ";
  if (random() % 3 == 0) {
    const NaiveRule wanted = draw_operand(random, false);
    NaiveRule any = for_any(join(wanted, "=", element));
    any.text = wanted.text + negation + "IN " + (in_tables ? element.text : root + "t");
    return negates ? negated(any) : any;
  }
  if (random() % 10 == 0) return for_any(element);
  if (random() % 4 == 0) element = draw_call(element, random);
  const NaiveRule test = draw_predicate(random, negation, element);
  // The predicate may be a plain field, which has nothing to do with the array.
  if (test.text.find("[*]") == std::string::npos) return negates ? negated(test) : test;
  if (!negates) return for_any(test);
  return test.text.starts_with(negation) ? negated(for_any(test)) : for_any(negated(test));
}

void add_value(const std::string& name, const NaiveValue& value, protocol::FieldTableBuilder* to) {
  if (const auto* text = std::get_if<std::string>(&value)) to->string(name, *text);
  if (const auto* truth = std::get_if<bool>(&value)) to->boolean(name, *truth);
  if (const auto* number = std::get_if<double>(&value)) {
    const int whole = static_cast<int>(*number);
    whole == *number ? to->int32(name, whole) : to->real(name, *number);
  }
}

void draw_list(std::mt19937& random, NaiveMessage* message, protocol::FieldTableBuilder* headers) {
  if (random() % 6 == 0) {
    headers->int32("t", 1);
    message->body += R"(, "t": 1)";
    return;
  }
  message->list.emplace(random() % 5);
  std::string values;
  std::string tables;
  std::string json_values;
  std::string json_objects;
  for (NaiveValue& value : *message->list) {
    value = draw_value(random);
    protocol::FieldTableBuilder table;
    add_value("v", value, &table);
    protocol::append_array_table(tables, table.bytes());
    protocol::append_array_value(
        values, protocol::FieldTable(table.bytes()).find("v").value_or(protocol::FieldValue()));
    const std::string comma = json_values.empty() ? "" : ", ";
    const std::string json = spell(value, '"', random);
    json_values += comma + json;
    json_objects += comma;
    if (value.index() == 0) {
      json_objects += R"({"w": [1]})";
    } else {
      json_objects.append(R"({"u": {}, "v": )").append(json).append(R"(, "w": [[2]]})");
    }
  }
  headers->array("t", values).array("r", tables);
  message->body += R"(, "t": [)" + json_values + R"(], "r": [)" + json_objects + "]";
}

}  // namespace

NaiveMessage draw_message(std::mt19937& random) {
  NaiveMessage message;
  protocol::FieldTableBuilder headers;
  for (std::size_t i = 0; i < 3; ++i) {
    const std::string name{"abc"[i]};
    const NaiveValue& value = message.fields[i] = draw_value(random);
    add_value(name, value, &headers);
    message.body += (i == 0 ? "{\"" : ", \"") + name + "\": " + spell(value, '"', random);
  }
  headers.table("m", std::string(headers.bytes()));
  message.body += R"(, "m": )" + message.body + "}";
  draw_list(random, &message, &headers);
  message.body += "}";
  message.headers = headers.take();
  return message;
}

NaiveRule draw_rule(std::mt19937& random, int depth) {
  const bool negates = random() % 6 == 0;
  const std::string negation = negates ? " NOT " : " ";
  NaiveRule rule;
  if (random() % 5 == 0) {
    rule = draw_any(random);
    rule.text = negation + "(" + rule.text + ")";
  } else if (depth == 0 || random() % 3 == 0) {
    rule = draw_predicate(random, negation, draw_operand(random, true));
  } else {
    rule = join(draw_rule(random, depth - 1), random() % 2 == 0 ? "AND" : "OR",
                draw_rule(random, depth - 1));
    rule.text = negation + rule.text;
  }
  return negates ? negated(rule) : rule;
}

}  // namespace leveret::exchange
