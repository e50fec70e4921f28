#include "queue/store/disk/file_name.h"

#include <array>
#include <charconv>
#include <cinttypes>
#include <cstdio>
#include <random>

namespace leveret::queue::store {
namespace {

struct Kind {
  FileKind kind;
  std::uint8_t copy;
  std::string_view prefix;
  std::string_view suffix;
};
constexpr std::array kKinds = {
    Kind{FileKind::kJournal, 0, "journal-", ".log"},
    Kind{FileKind::kSegment, 0, "segment-", ".log"},
    Kind{FileKind::kState, 0, "state-", ".a"},
    Kind{FileKind::kState, 1, "state-", ".b"},
};
constexpr std::string_view kSetAside = ".damaged";
constexpr std::size_t kNumberDigits = 10;
constexpr std::size_t kSaltDigits = 16;

template <typename T>
bool parse_digits(std::string_view digits, int base, T* value) {
  const auto [end, error] =
      std::from_chars(digits.data(), digits.data() + digits.size(), *value, base);
  return error == std::errc{} && end == digits.data() + digits.size();
}

}  // namespace

std::string FileName::text() const {
  for (const Kind& k : kKinds) {
    if (k.kind != kind || k.copy != copy) continue;
    std::array<char, kNumberDigits + kSaltDigits + 2> middle{};
    std::snprintf(middle.data(), middle.size(), "%010" PRIu32 "-%016" PRIx64, number, salt);
    return std::string(k.prefix) + middle.data() + std::string(k.suffix);
  }
  return {};
}

std::optional<FileName> FileName::parse(std::string_view text) {
  for (const Kind& k : kKinds) {
    if (!text.starts_with(k.prefix) || !text.ends_with(k.suffix)) continue;
    const std::size_t fixed = k.prefix.size() + k.suffix.size();
    if (text.size() != fixed + kNumberDigits + 1 + kSaltDigits) continue;
    const std::string_view middle = text.substr(k.prefix.size(), kNumberDigits + 1 + kSaltDigits);
    FileName name{k.kind, 0, 0, k.copy};
    if (middle[kNumberDigits] != '-' ||
        !parse_digits(middle.substr(0, kNumberDigits), 10, &name.number) ||
        !parse_digits(middle.substr(kNumberDigits + 1), 16, &name.salt)) {
      continue;
    }
    return name;
  }
  return std::nullopt;
}

std::optional<FileName> FileName::as_segment() const {
  if (kind == FileKind::kSegment) return *this;
  if (kind == FileKind::kState || number > UINT32_MAX - kJournalSegments) return std::nullopt;
  return FileName{FileKind::kSegment, kJournalSegments + number, salt};
}

FileName FileName::original() const {
  if (kind != FileKind::kSegment || !is_journal_segment(number)) return *this;
  return {FileKind::kJournal, number - kJournalSegments, salt};
}

std::uint64_t draw_random() {
  thread_local std::random_device device;
  return std::uint64_t{device()} << 32 | device();
}

std::string set_aside_name(const std::string& name) {
  return name + std::string(kSetAside);
}

bool is_set_aside(std::string_view text) {
  return text.ends_with(kSetAside) &&
         FileName::parse(text.substr(0, text.size() - kSetAside.size())).has_value();
}

}  // namespace leveret::queue::store
