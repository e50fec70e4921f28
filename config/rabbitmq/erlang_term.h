#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

// The syntax of Erlang's configuration files.
namespace leveret::config {

// Takes the next token from *text: an atom or number, a string or atom with its quotes, or one
// other character. Empty at the end.
std::string_view take_erlang_token(std::string_view* text);
bool is_erlang_atom_letter(char letter);

struct ErlangTerm {
  // kOther is a map, a function, a character or a binary of numbers. It has no text or items.
  enum class Kind : std::uint8_t { kAtom, kNumber, kString, kBinary, kTuple, kList, kOther };

  Kind kind = Kind::kOther;
  std::string text = {};  // without quotes and escapes
  std::vector<ErlangTerm> items = {};
  std::string_view source = {};  // a view of the parsed text

  bool is_atom(std::string_view name) const { return kind == Kind::kAtom && text == name; }
  bool is_text() const { return kind == Kind::kString || kind == Kind::kBinary; }
  // Whether it is {atom, value}.
  bool is_pair() const {
    return kind == Kind::kTuple && items.size() == 2 && items.front().kind == Kind::kAtom;
  }
};

// Parses one term, which a full stop may follow. Throws std::invalid_argument, which names the line
// and never quotes the text.
ErlangTerm parse_erlang_term(std::string_view text);

}  // namespace leveret::config
