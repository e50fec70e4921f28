#pragma once

#include <cstddef>
#include <string_view>

#include "config/rule/value.h"

// What LOWER, UPPER, LENGTH, SUBSTRING and CAST do with text. Each function reads the text once,
// allocates nothing, and does not depend on the locale. Any thread.
namespace leveret::config::rule {

enum class LetterCase : bool { kLower, kUpper };

// Writes text.size() bytes to `out`, which may be the memory of `text` itself. Converts ASCII, the
// accented Latin letters of European languages, Greek and Cyrillic. Other bytes are copied.
void change_case(std::string_view text, LetterCase wanted, char* out);

// Returns the number of UTF-8 characters.
std::size_t count_characters(std::string_view text);

// Returns the bytes of the first `count` characters, or of all if there are fewer.
std::size_t size_of_characters(std::string_view text, std::uint64_t count);

// Reads a date and time of RFC 3339, such as 2026-01-05T10:00:00.5+01:00, as seconds since 1970.
// The offset may also be +0100 or +01, as in ISO 8601. Returns NULL for any other text.
Value timestamp_in(std::string_view text);

// Reads a decimal number such as 12, -48.31 or +1e6, with optional white space around it. Returns
// NULL for any other text.
Value number_in(std::string_view text);

}  // namespace leveret::config::rule
