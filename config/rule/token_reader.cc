#include "config/rule/token_reader.h"

#include <algorithm>
#include <array>
#include <utility>

#include "protocol/utf8.h"

namespace leveret::config::rule {

namespace {

// Operators of other languages, each with the one that rules use instead.
constexpr auto kForeignOperators = std::to_array<std::pair<std::string_view, std::string_view>>(
    {{"==", "="}, {"===", "="}, {"!==", "<>"}, {"&&", "AND"}, {"||", "OR"}, {"!", "NOT"}});
}  // namespace

Token TokenReader::advance() {
  const Token taken = std::exchange(token_, take_token(&rest_, dialect_));
  if (token_.kind == Token::Kind::kUnclosed) fail("a closing quote");
  for (const auto& [foreign, own] : kForeignOperators) {
    if (token_.text == foreign) fail("the operator " + std::string(own));
  }
  taken_ = taken;
  return taken;
}

bool TokenReader::take(std::string_view wanted) {
  const bool there = token_.is(wanted);
  if (there) advance();
  return there;
}

void TokenReader::expect(std::string_view wanted) {
  if (!take(wanted)) fail("'" + std::string(wanted) + "'");
}

void TokenReader::fail(const std::string& expected) {
  fail_at(token_, expected);
}

void TokenReader::fail_at(const Token& at, const std::string& expected) {
  if (!error_.empty()) return;
  constexpr std::size_t kShownMax = 30;
  const auto column =
      1 + std::count_if(text_.data(), at.text.data(), [](char c) { return (c & 0xC0) != 0x80; });
  const std::string shown(at.text.substr(0, protocol::utf8_cut(at.text, kShownMax)));
  error_ = "column " + std::to_string(column) + ": expected " + expected + ", found " +
           (shown.empty() ? "the end" : shown);
  rest_ = {};
  token_ = {};
}

}  // namespace leveret::config::rule
