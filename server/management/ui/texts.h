#pragma once

#include <concepts>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>

// The broker's own sentences come from web/texts.json, as those of the page do. Any thread.

namespace leveret::server {

// A name as it is, or a count with its thousands set apart.
struct TextValue {
  TextValue(std::string_view name) : text(name) {}
  TextValue(std::string name) : text(std::move(name)) {}
  TextValue(std::int64_t count);
  TextValue(std::integral auto count) : TextValue(static_cast<std::int64_t>(count)) {}

  std::string text;
};

// In a text {x} is that value, and {x|one|other} is one of the two, as x is 1 or not.
// REQUIRES: the key is there, and so are the values that its text names.
std::string say(std::string_view key, const std::map<std::string_view, TextValue>& values = {});
// Rounded: "2.5 s", "1.8 GB".
std::string say_duration(std::int64_t ms);
std::string say_bytes(std::uint64_t bytes);

}  // namespace leveret::server
