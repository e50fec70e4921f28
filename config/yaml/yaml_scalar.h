#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

// What people write for switches, numbers, sizes and durations, as values. Letters may be of any
// case, spaces may stand around the text and before a unit, and numbers may have underscores
// between digits, fractions and exponents. Empty: the text is no such value, or does not fit.
namespace leveret::config {

// true, yes, on, 1; false, no, off, 0.
std::optional<bool> parse_boolean(std::string_view text);

// 5672, 5_672, 6e4, 60000.0, -1.
std::optional<std::int64_t> parse_integer(std::string_view text);

// 0.6 or 60%; never negative.
std::optional<double> parse_share(std::string_view text);

// Bytes: 1048576, 1MiB, 1Mi, 1M (powers of 1024), 1.5MB (powers of 1000). A single letter means
// what it does in rabbitmq.conf.
std::optional<std::uint64_t> parse_size(std::string_view text);

// 500ms, 10s, 30 seconds, 1m30s, 0.5h, 2d. A number without a unit counts in `bare_unit_ms`; if
// that is 0, only 0 may stand so.
std::optional<std::int64_t> parse_duration_ms(std::string_view text, std::int64_t bare_unit_ms);

// What to write for a number with a comma in it: 0.5 for "0,5", 1000000 for "1,000,000". Empty if
// the text is none.
std::string without_comma(std::string_view text);

}  // namespace leveret::config
