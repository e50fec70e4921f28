#pragma once

#include <cstddef>
#include <string>
#include <string_view>

// Digests and random values. Any thread.
namespace leveret {

// Returns 32 bytes.
std::string sha256(std::string_view bytes);
// Suitable for keys. Ends the process if the system has no source of randomness.
std::string random_bytes(std::size_t count);
// Returns `length` characters of base64url. Each has six random bits.
std::string random_text(std::size_t length);
// Two lower-case digits for each byte.
std::string encode_hex(std::string_view bytes);

}  // namespace leveret
