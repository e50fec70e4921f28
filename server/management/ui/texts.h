#pragma once

#include <concepts>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>

// Formats the sentences that the API returns for display. The templates are in
// web/findings/texts.json and web/texts.json, which the management UI also uses. Any thread.

namespace leveret::server {

// A value for a template: a string, or an integer formatted with thousands separators.
struct TextValue {
  TextValue(std::string_view name) : text(name) {}
  TextValue(std::string name) : text(std::move(name)) {}
  TextValue(std::int64_t count);
  TextValue(std::integral auto count) : TextValue(static_cast<std::int64_t>(count)) {}

  std::string text;
};

// Fills in the template named `key`. {x} stands for the value x. {x|one|other} stands for "one" if
// x is 1, and for "other" otherwise.
// REQUIRES: the key is there, and so are the values that its text names.
std::string format_text(std::string_view key,
                        const std::map<std::string_view, TextValue>& values = {});
// These return a rounded amount with its unit, such as "2.5 s" or "1.8 GB".
std::string duration_text(std::int64_t ms);
std::string bytes_text(std::uint64_t bytes);

}  // namespace leveret::server
