#include "config/rule/like.h"

#include <algorithm>
#include <array>
#include <cstdint>
#include <cstring>

namespace leveret::config::rule {
namespace {

// These bytes stand for % and _ in a compiled pattern. They never occur in UTF-8.
constexpr char kAny = '\xFF';
constexpr char kOne = '\xFE';

// Units of a WorkBudget.
constexpr std::uint64_t kCandidateWork = 16;
constexpr std::uint64_t kSkippedBytesPerUnit = 8;

bool continues_character(char byte) {
  return (byte & 0xC0) == 0x80;
}

// Removes a match of `part` from the front of *text. `part` contains no kAny.
bool take_front(std::string_view part, std::string_view* text) {
  for (const char wanted : part) {
    if (text->empty() || (wanted != kOne && wanted != text->front())) return false;
    text->remove_prefix(wanted == kOne ? character_size(*text) : 1);
  }
  return true;
}

// As take_front(), but at the end of *text.
bool take_back(std::string_view part, std::string_view* text) {
  for (; !part.empty(); part.remove_suffix(1)) {
    if (text->empty() || (part.back() != kOne && part.back() != text->back())) return false;
    std::size_t size = 1;
    while (part.back() == kOne && size < 4 && size < text->size() &&
           continues_character((*text)[text->size() - size])) {
      ++size;
    }
    text->remove_suffix(size);
  }
  return true;
}

// The first position from `at` on at which the text has the first and the last byte of `literal`,
// or the size of the text. Tests eight positions at a time.
std::size_t find_candidate(std::string_view literal, std::string_view text, std::size_t at) {
  constexpr std::uint64_t kLowBits = 0x0101010101010101U;
  const std::size_t gap = literal.size() - 1;
  const std::uint64_t first = kLowBits * static_cast<unsigned char>(literal.front());
  const std::uint64_t last = kLowBits * static_cast<unsigned char>(literal.back());
  const char* bytes = text.data();
  const std::size_t end = text.size() - std::min(gap, text.size());
  for (; at + sizeof first <= end; at += sizeof first) {
    std::uint64_t firsts = 0;
    std::uint64_t lasts = 0;
    std::memcpy(&firsts, bytes + at, sizeof firsts);
    std::memcpy(&lasts, bytes + at + gap, sizeof lasts);
    const std::uint64_t differing = (firsts ^ first) | (lasts ^ last);
    const bool has_zero_byte = ((differing - kLowBits) & ~differing & (kLowBits << 7)) != 0;
    if (has_zero_byte) break;
  }
  for (; at < end; ++at) {
    if (bytes[at] == literal.front() && bytes[at + gap] == literal.back()) return at;
  }
  return text.size();
}

// As take_through(), with the Shift-And algorithm: bit i of the state says that the first i + 1
// bytes of the part match the text up to here. Each byte of the text is read once.
// REQUIRES: the part has at most 64 * kWords bytes.
template <std::size_t kWords>
bool shift_and(std::string_view part, std::string_view* text, WorkBudget& budget) {
  constexpr std::uint64_t kByteWork = 1 + 2 * kWords;
  using Bits = std::array<std::uint64_t, kWords>;
  std::array<Bits, 256> takes{};  // For each byte value, the positions of the part that match it.
  Bits wildcards{};
  for (std::size_t i = 0; i < part.size(); ++i) {
    Bits& bits = part[i] == kOne ? wildcards : takes[static_cast<unsigned char>(part[i])];
    bits[i / 64] |= std::uint64_t{1} << i % 64;
  }
  const std::size_t last_word = (part.size() - 1) / 64;
  const std::uint64_t last_bit = std::uint64_t{1} << (part.size() - 1) % 64;

  const char* bytes = text->data();
  const std::size_t end = std::min<std::uint64_t>(text->size(), budget.left() / kByteWork + 1);
  Bits state{};
  std::size_t at = 0;
  std::uint64_t found = 0;
  while (at < end && found == 0) {
    // A wildcard begins with the first byte of a character, and stays for its other bytes.
    const std::uint64_t stays = continues_character(bytes[at]) ? ~std::uint64_t{0} : 0;
    const Bits& taking = takes[static_cast<unsigned char>(bytes[at++])];
    std::uint64_t carry = 1;
#pragma GCC unroll 4
    for (std::size_t word = 0; word < kWords; ++word) {
      const std::uint64_t before = state[word];
      state[word] = ((before << 1 | carry) & (taking[word] | (wildcards[word] & ~stays))) |
                    (before & wildcards[word] & stays);
      carry = before >> 63;
      if (word == last_word) found = state[word] & last_bit;
    }
  }
  if (!budget.spend((at + 64) * kByteWork) || found == 0) return false;
  while (at < text->size() && part.back() == kOne && continues_character(bytes[at])) ++at;
  text->remove_prefix(at);
  return true;
}

// Takes everything up to the end of the part's first match off the front of *text.
bool take_through(std::string_view part, std::string_view* text, WorkBudget& budget) {
  // %_x means the same as _%x, and a search needs a literal to look for.
  const std::string_view wildcards = part.substr(0, part.find_first_not_of(kOne));
  if (!take_front(wildcards, text)) return false;
  part.remove_prefix(wildcards.size());
  if (part.empty()) return true;

  // Comparing at each candidate is fastest for ordinary text, but quadratic where most candidates
  // fail late. The search therefore switches to shift_and() once it has cost more than that would
  // have.
  constexpr std::uint64_t kHeadStart = 1024;
  const std::string_view literal = like_prefix(part);
  std::uint64_t wasted = 0;
  std::size_t at = 0;
  for (; wasted <= kHeadStart + 2 * at; ++at) {
    const std::size_t candidate = find_candidate(literal, *text, at);
    if (!budget.spend((candidate - at) / kSkippedBytesPerUnit) || candidate == text->size()) {
      return false;
    }
    at = candidate;
    std::string_view rest = text->substr(at);
    const bool matches = take_front(part, &rest);
    const std::uint64_t work = kCandidateWork + (text->size() - at - rest.size());
    budget.spend(work);
    if (matches) {
      *text = rest;
      return true;
    }
    wasted += work;
  }
  text->remove_prefix(at);
  static_assert(kLikeBytesMax <= std::size_t{4} * 64);
  if (part.size() <= 64) return shift_and<1>(part, text, budget);
  return part.size() <= 128 ? shift_and<2>(part, text, budget) : shift_and<4>(part, text, budget);
}

}  // namespace

std::size_t character_size(std::string_view text) {
  std::size_t size = 1;
  while (size < 4 && size < text.size() && continues_character(text[size])) ++size;
  return size;
}

std::optional<std::string> compile_like(std::string_view pattern, std::string_view escape,
                                        bool escapes_anything) {
  std::string compiled;
  bool escaped = false;
  while (!pattern.empty()) {
    const std::string_view character = pattern.substr(0, character_size(pattern));
    pattern.remove_prefix(character.size());
    if (escaped) {
      if (!escapes_anything && character != "%" && character != "_" && character != escape)
        return std::nullopt;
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

bool like_is_searchable(std::string_view compiled) {
  return compiled.rfind(kAny) - compiled.find(kAny) <= kLikeBytesMax + 1;
}

std::string_view like_prefix(std::string_view compiled) {
  return compiled.substr(0, std::min(compiled.find(kAny), compiled.find(kOne)));
}

std::string_view like_suffix(std::string_view compiled) {
  // Without the wildcard, npos + 1 is 0.
  return compiled.substr(std::max(compiled.rfind(kAny) + 1, compiled.rfind(kOne) + 1));
}

std::vector<std::string_view> like_inner_words(std::string_view compiled) {
  std::vector<std::string_view> words;
  compiled.remove_prefix(like_prefix(compiled).size());
  while (!compiled.empty()) {
    const std::string_view word = like_prefix(compiled.substr(1));
    compiled.remove_prefix(1 + word.size());
    if (!word.empty() && !compiled.empty()) words.push_back(word);
  }
  return words;
}

bool contains_word(std::string_view text, std::string_view word, WorkBudget& budget) {
  return take_through(word, &text, budget);
}

// The first and the last part have fixed positions. For each part between them, the earliest match
// leaves the most text to the others, so no backtracking is needed.
bool like_matches(std::string_view compiled, std::string_view text, WorkBudget& budget) {
  if (!budget.spend(2 * compiled.size())) return false;
  const std::size_t first = compiled.find(kAny);
  if (!take_front(compiled.substr(0, first), &text)) return false;
  if (first == std::string_view::npos) return text.empty();
  const std::size_t last = compiled.rfind(kAny);
  if (!take_back(compiled.substr(last + 1), &text)) return false;
  for (std::size_t any = first; any < last;) {
    const std::size_t next = compiled.find(kAny, any + 1);
    if (!take_through(compiled.substr(any + 1, next - any - 1), &text, budget)) return false;
    any = next;
  }
  return true;
}

}  // namespace leveret::config::rule
