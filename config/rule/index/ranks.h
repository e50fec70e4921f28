#pragma once

#include <algorithm>
#include <cstdint>

namespace leveret::config::rule {

// Which of the matching entries a search must find.
enum class Wanted : std::uint8_t {
  kAll,
  kFirst,  // The one with the highest priority, and among equals the lowest ordinal.
  kLast,   // The one with the highest ordinal.
};

// The ranks of the first and the last entry of a set. Both are kept, because a policy can change a
// router's x-conflict at any time. The default value stands for the empty set.
struct Ranks {
  std::int64_t first_priority = INT64_MIN;
  std::int64_t first_ordinal = INT64_MAX;
  std::int64_t last_ordinal = INT64_MIN;

  static Ranks of(std::int64_t priority, std::int64_t ordinal) {
    return {priority, ordinal, ordinal};
  }
  // For a set that may contain any entry.
  static Ranks unknown() { return {INT64_MAX, INT64_MIN, INT64_MAX}; }

  // Any value of `wanted` but kLast compares the first entries.
  bool beats(const Ranks& other, Wanted wanted) const {
    if (wanted == Wanted::kLast) return last_ordinal > other.last_ordinal;
    if (first_priority != other.first_priority) return first_priority > other.first_priority;
    return first_ordinal < other.first_ordinal;
  }
  void include(const Ranks& other) {
    last_ordinal = std::max(last_ordinal, other.last_ordinal);
    if (!other.beats(*this, Wanted::kFirst)) return;
    first_priority = other.first_priority;
    first_ordinal = other.first_ordinal;
  }
};

}  // namespace leveret::config::rule
