#pragma once

#include <string>
#include <string_view>

namespace leveret::server {

// The entries of the field table that a JSON object stands for. Of a key that comes twice in an
// object, the last counts. No tree is built in between, and the table takes at most twice the
// size of the text plus 1 MiB.
//
// Throws std::invalid_argument: "not_json" for text that is no object or nests deeper than 32
// levels, and a sentence for a key longer than 255 bytes and for a table that would be too large.
std::string table_of_json(std::string_view text);

}  // namespace leveret::server
