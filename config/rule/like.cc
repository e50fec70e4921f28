#include "config/rule/like.h"

#include <algorithm>
#include <cstring>

namespace leveret::config::rule {
namespace {

// No UTF-8 has these bytes.
constexpr char kAny = '\xFF';
constexpr char kOne = '\xFE';

// Takes what matches a part without kAny off the front of *text.
bool take_front(std::string_view part, std::string_view* text) {
  for (const char wanted : part) {
    if (text->empty() || (wanted != kOne && wanted != text->front())) return false;
    text->remove_prefix(wanted == kOne ? character_size(*text) : 1);
  }
  return true;
}

// Takes everything up to the end of the part's first match; with `last`, of one that ends the text.
bool take_through(std::string_view part, bool last, std::string_view* text) {
  const std::string_view literal = like_prefix(part);
  if (last && literal.size() == part.size()) return text->ends_with(part);
  for (std::string_view from = *text; !from.empty(); from.remove_prefix(character_size(from))) {
    const void* found = memmem(from.data(), from.size(), literal.data(), literal.size());
    if (found == nullptr) return false;
    from.remove_prefix(static_cast<std::size_t>(static_cast<const char*>(found) - from.data()));
    *text = from;
    if (take_front(part, text) && (!last || text->empty())) return true;
  }
  return false;
}

}  // namespace

std::size_t character_size(std::string_view text) {
  std::size_t size = 1;
  while (size < 4 && size < text.size() && (text[size] & 0xC0) == 0x80) ++size;
  return size;
}

std::optional<std::string> compile_like(std::string_view pattern, std::string_view escape) {
  std::string compiled;
  bool escaped = false;
  while (!pattern.empty()) {
    const std::string_view character = pattern.substr(0, character_size(pattern));
    pattern.remove_prefix(character.size());
    if (escaped) {
      if (character != "%" && character != "_" && character != escape) return std::nullopt;
      compiled += character;
      escaped = false;
    } else if (character == escape) {
      escaped = true;
    } else if (character == "%") {
      if (!compiled.ends_with(kAny)) compiled += kAny;
    } else {
      compiled += character == "_" ? std::string_view(&kOne, 1) : character;
    }
  }
  if (escaped) return std::nullopt;
  return compiled;
}

std::string_view like_prefix(std::string_view compiled) {
  return compiled.substr(0, std::min(compiled.find(kAny), compiled.find(kOne)));
}

bool like_matches(std::string_view compiled, std::string_view text) {
  std::size_t any = compiled.find(kAny);
  if (!take_front(compiled.substr(0, any), &text)) return false;
  if (any == std::string_view::npos) return text.empty();
  while (any != std::string_view::npos) {
    compiled.remove_prefix(any + 1);
    any = compiled.find(kAny);
    if (!take_through(compiled.substr(0, any), any == std::string_view::npos, &text)) return false;
  }
  return true;
}

}  // namespace leveret::config::rule
