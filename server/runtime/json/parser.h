#pragma once

#include <string>
#include <string_view>

namespace leveret::server {

// Converts a JSON object into the entries of an encoded field table. If a key occurs twice in an
// object, the last value counts. No tree is built, and the table takes at most twice the size of
// the text plus 1 MiB.
//
// Throws std::invalid_argument. Its text is "not_json" if the input is not an object or nests
// deeper than 32 levels. It is a sentence if a key is longer than 255 bytes or the table would be
// too large.
std::string table_of_json(std::string_view text);

}  // namespace leveret::server
