#pragma once

#include <array>
#include <cstdint>
#include <string_view>

namespace leveret::config::rule {

// Why a rule has got NULL for something that the message may well have.
enum class ReadProblem : std::uint8_t {
  kNone,
  kTooLarge,
  kCompressed,
  kUnknownCompression,
  kCorrupt,
  kNotText,
  kMalformed,
  // The remaining ones concern the argument of a function.
  kTooShort,
  kNotTime,
  kNotNumber,
  kNotAddress,
};

constexpr bool is_body_problem(ReadProblem problem) {
  return problem != ReadProblem::kNone && problem <= ReadProblem::kMalformed;
}

// Returns a clause for people, which lives forever. It is empty for kNone.
constexpr std::string_view describe_read_problem(ReadProblem problem) {
  constexpr auto kTexts = std::to_array<std::string_view>(
      {"", "a rule could not read the body, which is larger than x-max-examined-body",
       "a rule could not read the compressed body; set x-decompress on the exchange",
       "a rule could not read the body, whose compression is not gzip, deflate or zip",
       "a rule could not read the body, whose compressed data is corrupt",
       "a rule could not read the body, which is not UTF-8",
       "a rule could not read the body as JSON, or as MessagePack or CBOR by its content type",
       "a rule could not read a value with UNPACK, because the data is too short",
       "a rule could not read a value as a timestamp, which needs a date, a time and a time zone",
       "a rule could not read a value as a number",
       "a rule could not read a value as an IP address"});
  return kTexts[static_cast<std::size_t>(problem)];
}

}  // namespace leveret::config::rule
