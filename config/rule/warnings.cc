#include "config/rule/warnings.h"

#include <algorithm>
#include <cstddef>
#include <initializer_list>
#include <utility>

#include "config/rule/dialects.h"
#include "config/rule/lexer.h"
#include "config/rule/parser.h"
#include "config/rule/text_functions.h"

namespace leveret::config::rule {
namespace {

bool is_one_of(const Token& token, std::initializer_list<std::string_view> symbols) {
  return std::any_of(symbols.begin(), symbols.end(), [&](auto one) { return token.is(one); });
}

bool is_equality(const Token& token) {
  return is_one_of(token, {"=", "<>", "!="});
}

bool is_ordering(const Token& token) {
  return is_one_of(token, {"<", "<=", ">", ">="});
}

bool is_literal(const Token& token) {
  return token.kind == Token::Kind::kText || token.kind == Token::Kind::kNumber ||
         is_one_of(token, {"TRUE", "FALSE", "NULL"});
}

// Whether a header of this name cannot be written without double quotes.
bool needs_quotes(std::string_view name) {
  std::string_view rest = name;
  const Token token = take_token(&rest);
  return token.kind != Token::Kind::kWord || token.text != name || token.is_keyword() ||
         name == "size" || name == "body" || name == "exchange" || name == "routing_key";
}

std::string in_single_quotes(std::string_view text) {
  std::string literal = "'";
  for (const char c : text) literal.append(c == '\'' ? 2 : 1, c);
  return literal + "'";
}

// The mistakes are in the spelling, which the parsed rule no longer has. So this reads the tokens.
class MistakeFinder {
 public:
  explicit MistakeFinder(std::string_view rule) {
    for (Token token = take_token(&rule); token.kind != Token::Kind::kEnd;
         token = take_token(&rule)) {
      tokens_.push_back(token);
    }
  }

  std::vector<std::string> find() {
    for (Place i = 0; i < std::ssize(tokens_); ++i) {
      check_constant(i);
      if (at(i).kind == Token::Kind::kWord) {
        i = check_hyphens(i);
      } else if (at(i).kind == Token::Kind::kQuotedName && is_meant_as_text(i)) {
        warn_about_quotes(at(i));
      }
    }
    return std::move(found_);
  }

 private:
  using Place = std::ptrdiff_t;

  // Returns kEnd before the first token and after the last.
  Token at(Place i) const {
    return i >= 0 && i < std::ssize(tokens_) ? tokens_[static_cast<std::size_t>(i)] : Token();
  }

  bool touches_next(Place i) const {
    return at(i).text.data() + at(i).text.size() == at(i + 1).text.data();
  }

  void warn(std::string text) {
    constexpr std::size_t kWarningsMax = 5;
    std::replace_if(
        text.begin(), text.end(), [](char c) { return c == '\n' || c == '\r'; }, ' ');
    if (found_.size() < kWarningsMax &&
        std::find(found_.begin(), found_.end(), text) == found_.end())
      found_.push_back(std::move(text));
  }

  void check_constant(Place i) {
    const Token token = at(i);
    const Token sign = is_equality(at(i - 1)) ? at(i - 1) : at(i + 1);
    if (token.is("NULL") && is_equality(sign) && !at(i - 1).is("."))
      warn(std::string(sign.text) + " NULL is never true; write " +
           (sign.is("=") ? "IS NULL" : "IS NOT NULL"));
    if (token.kind == Token::Kind::kNumber && token.text.size() > kExactDigitsMax &&
        token.text.find_first_of(".eE") == token.text.npos)
      warn("an integer with more than 34 digits is rounded; send and compare it as text");
    if (token.kind == Token::Kind::kText && at(i + 1).is("AS") && at(i + 2).is("TIMESTAMP") &&
        !timestamp_in(token.unquoted()).is_number())
      warn(std::string(token.text) +
           " is not a complete time, so it is NULL; write one such as '2026-01-05T10:00:00Z'");
  }

  bool is_compared_with_text(Place first, Place last) const {
    const Place next = at(last + 1).is("NOT") ? last + 2 : last + 1;
    const Place operand = at(next).is("IN") ? next + 2 : next + 1;
    const bool compares = is_equality(at(next)) || is_ordering(at(next)) ||
                          is_one_of(at(next), {"IN", "LIKE", "BETWEEN"});
    return (compares && at(operand).kind == Token::Kind::kText) ||
           (is_equality(at(first - 1)) && at(first - 2).kind == Token::Kind::kText);
  }

  // Checks the words and numbers from `first` on that hyphens join without spaces. Returns the
  // place of the last one.
  Place check_hyphens(Place first) {
    const bool is_member = at(first - 1).is(".");
    if (!is_member && at(first).is_keyword()) return first;
    Place last = first;
    bool joins_words = false;
    while (at(last + 1).is("-") && touches_next(last) && touches_next(last + 1)) {
      const Token next = at(last + 2);
      if (next.kind != Token::Kind::kWord && next.kind != Token::Kind::kNumber) break;
      // In a-LENGTH(b), a-body.b and meta.a-meta.b, the second operand is clearly a value.
      const bool begins_path = is_one_of(at(last + 3), {".", "["});
      if (at(last + 3).is("(") ||
          (begins_path && (next.text == "body" || next.text == "properties" ||
                           (is_member && next.text == at(first - 2).text)))) {
        break;
      }
      joins_words |= next.kind == Token::Kind::kWord;
      last += 2;
    }
    // n-1 is a subtraction, but sha-1 = 'ab' is not.
    if (joins_words || (last > first && is_compared_with_text(first, last))) {
      const std::string name(at(first).text.data(), at(last).text.data() + at(last).text.size());
      warn(name + " is read as a subtraction; write \"" + name + "\" for the " +
           (is_member ? "field" : "header") + " of that name, or put spaces around - to subtract");
    }
    return last;
  }

  // If the token at `i` is in the list of an IN, returns the last token before the IN or NOT IN.
  // Otherwise returns kEnd.
  Token subject_of_list(Place i) const {
    if (!is_one_of(at(i + 1), {",", ")"})) return {};
    while (at(i - 1).is(",")) i -= 2;
    if (!at(i - 1).is("(") || !at(i - 2).is("IN")) return {};
    return at(at(i - 3).is("NOT") ? i - 4 : i - 3);
  }

  bool is_meant_as_text(Place i) const {
    const Token before = at(i - 1);
    const Token after = at(i + 1);
    if (is_one_of(before, {".", "+", "-", "*", "/", "%"}) ||
        is_one_of(after, {".", "[", "+", "-", "*", "/", "%"})) {
      return false;
    }
    const std::string name = at(i).unquoted();
    // This prefix is the usual reason to quote a header.
    if (name.starts_with("x-")) return false;
    if (is_equality(before)) return !is_literal(at(i - 2));
    const bool is_upper_bound = before.is("AND") && at(i - 3).is("BETWEEN");
    if (is_ordering(before) || before.is("BETWEEN") || is_upper_bound) {
      // A bound such as "credit-limit" is a header, but "2024-01-01" is text.
      const bool begins_with_digit = name.find_first_of("0123456789") == 0;
      const Token subject = at(is_upper_bound ? i - 4 : i - 2);
      return !is_literal(subject) && (begins_with_digit || !needs_quotes(name));
    }
    if (const Token subject = subject_of_list(i); subject.kind != Token::Kind::kEnd) {
      return !is_literal(subject);
    }
    // On the left side a header is usual. It is suspect only if its quotes are needless and the
    // other side is a field too.
    const Place next = after.is("NOT") ? i + 2 : i + 1;
    const Token other = at(next + 1);
    return (is_equality(at(next)) || at(next).is("IN")) && other.kind == Token::Kind::kWord &&
           !is_literal(other) && !needs_quotes(name);
  }

  void warn_about_quotes(const Token& token) {
    const std::string written(token.text);
    const std::string name = token.unquoted();
    warn(written + " in double quotes is the name of a header; write " + in_single_quotes(name) +
         " for text, or " + (needs_quotes(name) ? "(" + written + ")" : name) +
         " if you mean the header");
  }

  std::vector<Token> tokens_;
  std::vector<std::string> found_;
};

}  // namespace

std::vector<std::string> warnings(std::string_view rule) {
  if (take_dialect(&rule) != Dialect::kNative) return {};
  if (rule.size() > kRuleBytesMax) return {};
  std::vector<std::string> found = MistakeFinder(rule).find();
  if (std::string error; !found.empty() && !parse(rule, &error)) found.clear();
  return found;
}

}  // namespace leveret::config::rule
