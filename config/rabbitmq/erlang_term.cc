#include "config/rabbitmq/erlang_term.h"

#include <algorithm>
#include <cctype>
#include <cstddef>
#include <stdexcept>

#include "protocol/base/words.h"

namespace leveret::config {
namespace {

class ErlangParser {
 public:
  explicit ErlangParser(std::string_view text) : all_(text), rest_(text) { advance(); }

  ErlangTerm parse() {
    ErlangTerm term = take_term(0);
    if (token_ == ".") advance();
    if (!token_.empty()) fail("the end of the term");
    return term;
  }

 private:
  using Kind = ErlangTerm::Kind;
  static constexpr int kDepthMax = 100;

  void advance() {
    taken_end_ = all_.size() - rest_.size();
    token_ = take_erlang_token(&rest_);
  }
  std::size_t token_begin() const { return all_.size() - rest_.size() - token_.size(); }

  [[noreturn]] void fail(const std::string& expected) const {
    const auto line = 1 + std::ranges::count(all_.substr(0, token_begin()), '\n');
    throw std::invalid_argument("is not an Erlang term; expected " + expected + " in line " +
                                std::to_string(line));
  }

  void expect(std::string_view token) {
    if (token_ != token) fail("'" + std::string(token) + "'");
    advance();
  }

  ErlangTerm take_term(int depth) {
    if (depth > kDepthMax) fail("at most 100 nested terms");
    const std::size_t begin = token_begin();
    ErlangTerm term = take_value(depth);
    term.source = all_.substr(begin, taken_end_ - begin);
    return term;
  }

  ErlangTerm take_value(int depth) {
    if (token_ == "{") return {Kind::kTuple, "", take_items("}", depth)};
    if (token_ == "[") return {Kind::kList, "", take_items("]", depth)};
    if (token_ == "<") return take_binary();
    if (token_.starts_with('"')) return {Kind::kString, take_strings()};
    if (token_.starts_with('\'')) return {Kind::kAtom, take_quoted()};
    if (token_ == "#" || token_ == "fun" || token_.starts_with('$')) return skip_other();
    std::string word;
    if (token_ == "-" || token_ == "+") word = take_word();
    if (token_.empty() || !is_erlang_atom_letter(token_.front())) fail("a value");
    if (std::isdigit(static_cast<unsigned char>(token_.front())) == 0) {
      if (!word.empty() || std::islower(static_cast<unsigned char>(token_.front())) == 0)
        fail("a value");
      return {Kind::kAtom, take_word()};
    }
    word += take_word();
    // 0.5, 1.0e-3 and 16#ff have several tokens.
    while ((token_ == "." || token_ == "#" || token_ == "-") && !rest_.empty() &&
           is_erlang_atom_letter(rest_.front())) {
      word += take_word();
      word += take_word();
    }
    return {Kind::kNumber, word};
  }

  std::vector<ErlangTerm> take_items(std::string_view closing, int depth) {
    std::vector<ErlangTerm> items;
    advance();
    while (token_ != closing) {
      if (!items.empty()) {
        if (token_ != ",") fail("',' or '" + std::string(closing) + "'");
        advance();
      }
      items.push_back(take_term(depth + 1));
    }
    advance();
    return items;
  }

  ErlangTerm take_binary() {
    expect("<");
    expect("<");
    ErlangTerm binary{Kind::kBinary, take_strings()};
    for (; token_ != ">" && !token_.empty(); advance()) {
      if (token_ != "/" && token_ != "utf8") binary = {};
    }
    expect(">");
    expect(">");
    return binary;
  }

  // Skips to the comma or bracket that ends the term.
  ErlangTerm skip_other() {
    for (std::size_t open = 0; !token_.empty(); advance()) {
      const bool closes = token_ == "}" || token_ == "]";
      if (open == 0 && (closes || token_ == ",")) break;
      if (closes) --open;
      if (token_ == "{" || token_ == "[") ++open;
    }
    return {};
  }

  std::string take_word() {
    std::string word(token_);
    advance();
    return word;
  }

  // Strings that follow each other are one string.
  std::string take_strings() {
    std::string text;
    while (token_.starts_with('"')) text += take_quoted();
    return text;
  }

  std::string take_quoted() {
    std::string text;
    std::string_view inside = token_.substr(1);
    while (!inside.starts_with(token_.front())) {
      if (inside.empty()) fail("a closing quote");
      const char letter = inside.front();
      inside.remove_prefix(1);
      text += letter == '\\' ? take_escape(&inside) : letter;
    }
    advance();
    return text;
  }

  // *text begins behind the backslash.
  char take_escape(std::string_view* text) const {
    constexpr std::string_view kLetters = "bdefnrstv";
    constexpr std::string_view kMeanings = "\b\x7f\x1b\f\n\r \t\v";
    if (text->empty()) fail("a closing quote");
    const char letter = text->front();
    const bool is_hex = letter == 'x';
    const std::size_t length =
        is_hex ? 3 : std::min({text->find_first_not_of("01234567"), text->size(), std::size_t{3}});
    if (length == 0) {
      if (letter == '^') fail("no control character");
      text->remove_prefix(1);
      const std::size_t at = kLetters.find(letter);
      return at == kLetters.npos ? letter : kMeanings[at];
    }
    const auto code = is_hex ? whole_number<std::uint8_t>(text->substr(1, 2), 16)
                             : whole_number<std::uint8_t>(text->substr(0, length), 8);
    if (!code || *code > 0x7F || text->size() < length)
      fail("the character itself instead of its code");
    text->remove_prefix(length);
    return static_cast<char>(*code);
  }

  const std::string_view all_;
  std::string_view rest_;
  std::string_view token_;
  std::size_t taken_end_ = 0;  // the offset behind the token before token_
};

}  // namespace

bool is_erlang_atom_letter(char letter) {
  return std::isalnum(static_cast<unsigned char>(letter)) != 0 || letter == '_' || letter == '@';
}

std::string_view take_erlang_token(std::string_view* text) {
  while (!text->empty() &&
         (std::isspace(static_cast<unsigned char>(text->front())) != 0 || text->front() == '%')) {
    text->remove_prefix(text->front() == '%' ? std::min(text->find('\n'), text->size()) : 1);
  }
  if (text->empty()) return {};
  const char first = text->front();
  std::size_t size = 1;
  if (first == '"' || first == '\'') {
    while (size < text->size() && (*text)[size] != first) size += (*text)[size] == '\\' ? 2U : 1U;
    ++size;
  } else if (first == '$') {
    size = text->starts_with("$\\") ? 3 : 2;
  } else if (is_erlang_atom_letter(first)) {
    while (size < text->size() && is_erlang_atom_letter((*text)[size])) ++size;
  }
  const std::string_view token = text->substr(0, size);
  text->remove_prefix(token.size());
  return token;
}

ErlangTerm parse_erlang_term(std::string_view text) {
  constexpr std::string_view kByteOrderMark = "\xEF\xBB\xBF";
  if (text.starts_with(kByteOrderMark)) text.remove_prefix(kByteOrderMark.size());
  return ErlangParser(text).parse();
}

}  // namespace leveret::config
