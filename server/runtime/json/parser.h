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

// The entries of the field table that a JSON object stands for. Of a key that comes twice in an
// object, the last counts. No tree is built in between, and the table takes at most twice the
// size of the text plus 1 MiB.
//
// Throws std::invalid_argument: "not_json" for text that is no object or nests deeper than 32
// levels, and a sentence for a key longer than 255 bytes and for a table that would be too large.
// For malformed text, the exception is a JsonSyntaxError.
std::string table_of_json(std::string_view text);

}  // namespace leveret::server
