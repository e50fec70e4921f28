#pragma once

#include <string>
#include <string_view>

#include "config/rule/lexer.h"

namespace leveret::config::rule {

// The parser's position in a rule, and its first error. After an error every token is kEnd.
class TokenReader {
 protected:
  TokenReader(std::string_view text, Dialect dialect)
      : dialect_(dialect), text_(text), rest_(text) {
    advance();
  }

  // Returns the token that it leaves.
  Token advance();
  // For `wanted`, see Token::is().
  bool take(std::string_view wanted);
  void expect(std::string_view wanted);
  void fail(const std::string& expected);
  void fail_at(const Token& at, const std::string& expected);

  const Dialect dialect_;
  const std::string_view text_;
  std::string_view rest_;  // The text after token_.
  Token token_;
  Token taken_;  // The token before token_.
  std::string error_;
};

}  // namespace leveret::config::rule
