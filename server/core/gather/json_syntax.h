#pragma once

#include <cstddef>
#include <string_view>

namespace leveret::server {

inline constexpr std::size_t kEmbeddedJsonDepthMax = 128;

// Whether the text is exactly one JSON value that is safe to copy into another JSON text. It must
// follow RFC 8259, nest at most kEmbeddedJsonDepthMax levels, and have no unpaired surrogate in an
// escape. Reads the text once and allocates nothing. REQUIRES: the text is valid UTF-8.
// simdjson cannot do this check, because it refuses valid numbers that do not fit 64 bits.
bool is_embeddable_json(std::string_view text);

}  // namespace leveret::server
