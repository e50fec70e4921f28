#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "config/rule/expression.h"

namespace leveret::config::rule {

struct Token {
  enum class Kind : std::uint8_t {
    kEnd,
    kWord,
    kNumber,
    kText,        // in single quotes
    kQuotedName,  // in double quotes
    kUnclosed,    // a quote that is never closed
    kSymbol,      // an operator, or any other character
  };

  Kind kind = Kind::kEnd;
  std::string_view text;  // A view of the token in the rule.

  // Whether the token is the given symbol or keyword. `wanted` must be in upper case, and the token
  // may be in any case.
  bool is(std::string_view wanted) const;
  // Whether the token is a reserved word. The names of functions are not reserved.
  bool is_keyword() const;
  // Returns the text between the quotes, with each doubled quote replaced by a single one.
  // REQUIRES: the kind is kText or kQuotedName.
  std::string unquoted() const;
};

// Takes the next token off the front of *rest. In Dialect::kAmqpSql, double quotes enclose text,
// and brackets enclose a name.
Token take_token(std::string_view* rest, Dialect dialect = Dialect::kNative);

}  // namespace leveret::config::rule
