#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "config/rule/expression.h"

namespace leveret::config::rule {

inline constexpr std::size_t kRuleBytesMax = 8192;
// Of parentheses, of operators inside operators, and of a path into JSON.
inline constexpr std::size_t kRuleDepthMax = 64;

// A condition in the syntax of SQL-92, as exchange/ROUTERS.md has it. Empty, and *error is
// "column 7: expected a value, found the end"; columns count characters from 1.
std::optional<Expression> parse(std::string_view text, std::string* error);

}  // namespace leveret::config::rule
