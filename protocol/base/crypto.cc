#include "protocol/base/crypto.h"

#include <openssl/rand.h>
#include <openssl/sha.h>

#include "protocol/base/assert.h"
#include "protocol/base/base64.h"

namespace leveret {

std::string sha256(std::string_view bytes) {
  std::string digest(SHA256_DIGEST_LENGTH, '\0');
  LEVERET_ASSERT(SHA256(reinterpret_cast<const unsigned char*>(bytes.data()), bytes.size(),
                        reinterpret_cast<unsigned char*>(digest.data())) != nullptr);
  return digest;
}

std::string random_bytes(std::size_t count) {
  std::string bytes(count, '\0');
  LEVERET_ASSERT(
      RAND_bytes(reinterpret_cast<unsigned char*>(bytes.data()), static_cast<int>(count)) == 1);
  return bytes;
}

std::string random_text(std::size_t length) {
  return encode_base64url(random_bytes(length)).substr(0, length);
}

std::string encode_hex(std::string_view bytes) {
  constexpr std::string_view kDigits = "0123456789abcdef";
  std::string text;
  for (const unsigned char byte : bytes) text.append({kDigits[byte >> 4], kDigits[byte & 15]});
  return text;
}

}  // namespace leveret
