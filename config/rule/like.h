#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "config/rule/work_budget.h"

// Patterns of LIKE: % stands for any characters, _ for one.
namespace leveret::config::rule {

inline constexpr std::size_t kLikeBytesMax = 255;

// Returns the pattern with its escapes resolved. `pattern` is UTF-8, and `escape` is one character
// or empty. Returns nothing if the escape precedes something other than %, _ or itself, unless it
// `escapes_anything`.
std::optional<std::string> compile_like(std::string_view pattern, std::string_view escape,
                                        bool escapes_anything = false);
// Whether the parts between two % have at most kLikeBytesMax bytes together.
bool like_is_searchable(std::string_view compiled);

// Returns the literal prefix that every matching text begins with.
std::string_view like_prefix(std::string_view compiled);
// Returns the literal suffix that every matching text ends with.
std::string_view like_suffix(std::string_view compiled);

// Returns the literal parts that have a wildcard on both sides.
std::vector<std::string_view> like_inner_words(std::string_view compiled);
// As like_matches() for %word%. REQUIRES: like_inner_words() has returned the word, or a longer
// one.
bool contains_word(std::string_view text, std::string_view word, WorkBudget& budget);

// Runs in time linear in the text, and allocates nothing. If the text is not UTF-8, the number of
// bytes that _ matches is unspecified.
// REQUIRES: like_is_searchable(compiled).
bool like_matches(std::string_view compiled, std::string_view text, WorkBudget& budget);

// Returns the size in bytes of the text's first UTF-8 character.
// REQUIRES: the text is not empty.
std::size_t character_size(std::string_view text);

}  // namespace leveret::config::rule
