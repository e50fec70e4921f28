#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "config/rule/expression.h"

namespace leveret::config::rule {

inline constexpr std::size_t kRuleBytesMax = 8192;
// The nesting limit for parentheses, for operators, and for a path into JSON.
inline constexpr std::size_t kRuleDepthMax = 64;

// Parses a condition in the syntax of SQL-92, as docs/content-routing.md describes it. For an
// invalid rule, returns nothing and sets *error to a text such as "column 7: expected a value,
// found the end". Columns count characters from 1. A prefix chooses one of dialects.h.
std::optional<Expression> parse(std::string_view text, std::string* error);

// Parses the name of one field, such as body.customer.id. Returns null for any other text, and for
// a path with [*], which has no single value.
std::shared_ptr<const Field> parse_field(std::string_view text);

}  // namespace leveret::config::rule
