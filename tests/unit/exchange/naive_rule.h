#pragma once

#include <array>
#include <functional>
#include <optional>
#include <random>
#include <string>
#include <variant>
#include <vector>

namespace leveret::exchange {

using NaiveValue = std::variant<std::monostate, bool, double, std::string>;

// The fields a, b and c, as headers and as a JSON body. The table m has the same three. The array t
// has the values of `list`, and the array r has a table {v: value} for each of them.
struct NaiveMessage {
  std::array<NaiveValue, 3> fields;
  std::optional<std::vector<NaiveValue>> list;  // Without it, t is a number and r is missing.
  NaiveValue element;                           // What [*] stands for while a rule is evaluated.
  std::string headers;
  std::string body;
};

// A rule's text together with its meaning, so that no parser is needed.
struct NaiveRule {
  std::string text;
  std::function<NaiveValue(const NaiveMessage&)> value;

  bool holds(const NaiveMessage& message) const { return value(message) == NaiveValue(true); }
};

NaiveMessage draw_message(std::mt19937& random);
NaiveRule draw_rule(std::mt19937& random, int depth);

}  // namespace leveret::exchange
