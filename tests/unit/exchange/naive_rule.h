#pragma once

#include <array>
#include <functional>
#include <random>
#include <string>
#include <variant>

namespace leveret::exchange {

using NaiveValue = std::variant<std::monostate, bool, double, std::string>;

// The fields a, b and c, as headers and as a JSON body.
struct NaiveMessage {
  std::array<NaiveValue, 3> fields;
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
