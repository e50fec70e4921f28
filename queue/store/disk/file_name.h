#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace leveret::queue::store {

enum class FileKind : std::uint8_t { kJournal, kSegment, kState };

// A journal file that holds pages is not removed, but renamed to a segment. Pages name it by that
// segment's number from the start, which is the journal file's number plus this.
inline constexpr std::uint32_t kJournalSegments = 4'000'000'000;
inline bool is_journal_segment(std::uint32_t segment) {
  return segment >= kJournalSegments;
}

// Names one file of the store. The salt is drawn when the file is created and goes into every
// checksum in it, so that neither a block of another file nor bytes that a client sent can pass for
// a record. It is part of the name: what is damaged in the file does not take the salt with it.
struct FileName {
  FileKind kind = FileKind::kJournal;
  std::uint32_t number = 0;
  std::uint64_t salt = 0;
  // State files come in pairs: 0 and 1 have the same content.
  std::uint8_t copy = 0;

  // "journal-0000000012-89abcdef01234567.log"
  std::string text() const;
  static std::optional<FileName> parse(std::string_view text);
  // The segment that this file is, or may become. A saved state has none.
  std::optional<FileName> as_segment() const;
  // The name under which the file's records were written.
  FileName original() const;

  friend bool operator==(const FileName&, const FileName&) = default;
};

// 64 bits from the kernel, for salts and identities. Any thread.
std::uint64_t draw_random();

// What a damaged file is called once it is not needed: nobody reads or removes it.
std::string set_aside_name(const std::string& name);
bool is_set_aside(std::string_view text);

}  // namespace leveret::queue::store
