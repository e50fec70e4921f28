#pragma once

#include <array>
#include <cstdint>
#include <string_view>

namespace leveret::exchange {

// Why a rule has got NULL instead of the body or one of its fields.
enum class BodyProblem : std::uint8_t {
  kNone,
  kTooLarge,
  kCompressed,
  kUnknownCompression,
  kCorrupt,
  kNotText,
  kMalformed
};

// Returns a clause for people, which lives forever. It is empty for kNone.
constexpr std::string_view describe_body_problem(BodyProblem problem) {
  constexpr auto kTexts = std::to_array<std::string_view>(
      {"", "a rule could not read the body, which is larger than x-max-examined-body",
       "a rule could not read the compressed body; set x-decompress on the exchange",
       "a rule could not read the body, whose compression is not gzip, deflate or zip",
       "a rule could not read the body, whose compressed data is corrupt",
       "a rule could not read the body, which is not UTF-8",
       "a rule could not read the body as JSON, or as MessagePack or CBOR by its content type"});
  return kTexts[static_cast<std::size_t>(problem)];
}

}  // namespace leveret::exchange
