#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

// Parsers for switches, numbers, sizes and durations. Case does not matter. Spaces are allowed
// around the text and before a unit. Numbers may have underscores between digits, fractions and
// exponents. Each parser returns nothing if the text is invalid or the value is out of range.
namespace leveret::config {

// true, yes, on, 1; false, no, off, 0.
std::optional<bool> parse_boolean(std::string_view text);

// 5672, 5_672, 6e4, 60000.0, -1.
std::optional<std::int64_t> parse_integer(std::string_view text);

// 0.6 or 60%; never negative.
std::optional<double> parse_share(std::string_view text);

// Returns bytes: 1048576, 1MiB, 1Mi, 1M (powers of 1024), 1.5MB (powers of 1000). A single letter
// has the same meaning as in rabbitmq.conf.
std::optional<std::uint64_t> parse_size(std::string_view text);

// Reads 500ms, 10s, 30 seconds, 1m30s, 0.5h or 2d. A number without a unit is multiplied by
// `bare_unit_ms`. If that is 0, only the number 0 may omit its unit.
std::optional<std::int64_t> parse_duration_ms(std::string_view text, std::int64_t bare_unit_ms);

// Whether the text is a valid size or duration such as 1.000MB, whose author may have meant 1000MB.
// Without a unit, or in bytes or milliseconds, the parsers above refuse such a number.
bool has_ambiguous_point(std::string_view text);

// Suggests how to write a number that has separators: 0.5 for "0,5", and 1000 for "1,000", "1.000"
// or "1 000". Returns an empty text for any other input.
std::string without_comma(std::string_view text);

}  // namespace leveret::config
