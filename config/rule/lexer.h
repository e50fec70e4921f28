#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace leveret::config::rule {

struct Token {
  enum class Kind : std::uint8_t {
    kEnd,
    kWord,
    kNumber,
    kText,        // in single quotes
    kQuotedName,  // in double quotes
    kUnclosed,    // a quote without its partner
    kSymbol,      // an operator, or any other character
  };

  Kind kind = Kind::kEnd;
  std::string_view text;  // as it stands in the rule

  // Whether it is this symbol, or this keyword, given in capitals, in any case.
  bool is(std::string_view wanted) const;
  // Without its quotes, and with one for each two inside. REQUIRES: kText or kQuotedName.
  std::string unquoted() const;
};

// Takes the next token off the front of *rest.
Token take_token(std::string_view* rest);

}  // namespace leveret::config::rule
