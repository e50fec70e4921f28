#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "config/rule/work_budget.h"

// Patterns of LIKE: % stands for any characters, _ for one.
namespace leveret::config::rule {

inline constexpr std::size_t kLikeBytesMax = 255;

// The pattern with its escapes resolved. `pattern` is UTF-8; `escape` is one character, or empty.
// Empty: the escape stands before something other than %, _ or itself.
std::optional<std::string> compile_like(std::string_view pattern, std::string_view escape);

// What every text that matches begins with.
std::string_view like_prefix(std::string_view compiled);

// Takes time linear in the text, and allocates nothing. In text that is not UTF-8, what _ takes for
// one character is unspecified. REQUIRES: the pattern has at most kLikeBytesMax bytes.
bool like_matches(std::string_view compiled, std::string_view text, WorkBudget& budget);

// Bytes of the UTF-8 character that the text begins with. REQUIRES: it is not empty.
std::size_t character_size(std::string_view text);

}  // namespace leveret::config::rule
