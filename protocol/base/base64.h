#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace leveret {

std::string encode_base64(std::string_view bytes);
// Empty: it is not base64 with its padding and without white space.
std::optional<std::string> decode_base64(std::string_view text);
// The alphabet of URLs and tokens, with - and _ and without padding.
std::string encode_base64url(std::string_view bytes);
std::optional<std::string> decode_base64url(std::string text);

}  // namespace leveret
