#pragma once

#include <optional>
#include <string>
#include <string_view>

// Patterns of LIKE: % stands for any characters, _ for one.
namespace leveret::config::rule {

// The pattern with its escapes resolved. `pattern` is UTF-8; `escape` is one character, or empty.
// Empty: the escape stands before something other than %, _ or itself.
std::optional<std::string> compile_like(std::string_view pattern, std::string_view escape);

// What every text that matches begins with.
std::string_view like_prefix(std::string_view compiled);

// Takes the length of the text times that of the pattern at worst, and no memory.
bool like_matches(std::string_view compiled, std::string_view text);

// Bytes of the UTF-8 character that the text begins with. REQUIRES: it is not empty.
std::size_t character_size(std::string_view text);

}  // namespace leveret::config::rule
