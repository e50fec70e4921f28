#pragma once

#include <cstddef>
#include <stdexcept>
#include <string>
#include <string_view>

namespace leveret::server {

// Its text is "not_json", which the API returns as RabbitMQ does.
struct JsonSyntaxError : std::invalid_argument {
  explicit JsonSyntaxError(std::size_t at) : std::invalid_argument("not_json"), offset(at) {}

  std::size_t offset;  // of the byte at which the parser stopped
};

// Converts a JSON object into the entries of an encoded field table. If a key occurs twice in an
// object, the last value counts. No tree is built, and the table takes at most twice the size of
// the text plus 1 MiB.
//
// Throws std::invalid_argument. Its text is "not_json" if the input is not an object or nests
// deeper than 32 levels. It is a sentence if a key is longer than 255 bytes or the table would be
// too large. For malformed text, the exception is a JsonSyntaxError.
std::string table_of_json(std::string_view text);

}  // namespace leveret::server
