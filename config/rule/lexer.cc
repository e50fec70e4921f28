#include "config/rule/lexer.h"

#include <algorithm>
#include <array>

#include "config/rule/like.h"

namespace leveret::config::rule {
namespace {

using TokenKind = Token::Kind;

bool is_digit(char c) {
  return c >= '0' && c <= '9';
}

char capital(char c) {
  return c >= 'a' && c <= 'z' ? static_cast<char>(c - 'a' + 'A') : c;
}

// Letters beyond ASCII are accepted, but not the punctuation that word processors insert. A curly
// quote or a non-breaking space in a name would make a rule that is never true.
bool begins_with_letter(std::string_view text) {
  const char c = capital(text.front());
  if ((c & 0x80) != 0) return c != '\xC2' && c != '\xE2';
  return (c >= 'A' && c <= 'Z') || c == '_' || c == '$';
}

Token word(std::string_view rest) {
  std::size_t size = 1;
  while (size < rest.size() && (is_digit(rest[size]) || begins_with_letter(rest.substr(size)))) {
    ++size;
  }
  return {TokenKind::kWord, rest.substr(0, size)};
}

// The token includes letters that follow the digits, so that the parser refuses all of "10k".
Token number(std::string_view rest) {
  std::size_t size = 1;
  for (; size < rest.size(); ++size) {
    const char c = rest[size];
    const bool sign_of_exponent =
        (c == '+' || c == '-') && capital(rest[size - 1]) == 'E' && capital(rest[1]) != 'X';
    if (!is_digit(c) && c != '.' && !sign_of_exponent && !begins_with_letter(rest.substr(size))) {
      break;
    }
  }
  return {TokenKind::kNumber, rest.substr(0, size)};
}

Token quoted(std::string_view rest, char quote, TokenKind kind) {
  for (std::size_t at = rest.find(quote, 1); at != std::string_view::npos;
       at = rest.find(quote, at + 2)) {
    if (rest.substr(at + 1).starts_with(quote)) continue;
    return {kind, rest.substr(0, at + 1)};
  }
  return {TokenKind::kUnclosed, rest};
}

Token first_token(std::string_view rest, bool is_amqp_sql) {
  if (rest.empty()) return {TokenKind::kEnd, rest};
  if (begins_with_letter(rest)) return word(rest);
  if (is_digit(rest[0]) || (rest[0] == '.' && rest.size() > 1 && is_digit(rest[1]))) {
    return number(rest);
  }
  if (rest[0] == '\'' || (rest[0] == '"' && is_amqp_sql))
    return quoted(rest, rest[0], TokenKind::kText);
  if (rest[0] == '"') return quoted(rest, '"', TokenKind::kQuotedName);
  if (rest[0] == '[' && is_amqp_sql) return quoted(rest, ']', TokenKind::kQuotedName);
  // The operators of other languages are tokens too, so that an error can name them.
  for (const std::string_view symbol : {"===", "!==", "<>", "<=", ">=", "!=", "==", "&&", "||"}) {
    if (rest.starts_with(symbol)) return {TokenKind::kSymbol, rest.substr(0, symbol.size())};
  }
  return {TokenKind::kSymbol, rest.substr(0, character_size(rest))};
}

}  // namespace

bool Token::is(std::string_view wanted) const {
  return std::equal(text.begin(), text.end(), wanted.begin(), wanted.end(),
                    [](char own, char other) { return capital(own) == other; });
}

bool Token::is_keyword() const {
  constexpr auto kKeywords = std::to_array<std::string_view>(
      {"AND", "OR", "NOT", "BETWEEN", "IN", "LIKE", "ESCAPE", "IS", "TRUE", "FALSE", "NULL"});
  return std::any_of(kKeywords.begin(), kKeywords.end(), [this](auto one) { return is(one); });
}

std::string Token::unquoted() const {
  std::string plain;
  for (std::size_t i = 1; i + 1 < text.size(); ++i) {
    plain += text[i];
    if ((text[i] == text.front() || text[i] == text.back()) && text[i + 1] == text[i]) ++i;
  }
  return plain;
}

Token take_token(std::string_view* rest, Dialect dialect) {
  rest->remove_prefix(std::min(rest->find_first_not_of(" \t\r\n\f"), rest->size()));
  const Token token = first_token(*rest, dialect == Dialect::kAmqpSql);
  rest->remove_prefix(token.text.size());
  return token;
}

}  // namespace leveret::config::rule
