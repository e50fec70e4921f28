#pragma once

#include <memory>
#include <openssl/types.h>
#include <stdexcept>
#include <string>
#include <string_view>
#include <vector>

namespace leveret::server {

// A key that verifies the signatures of tokens. Immutable.
struct SigningKey {
  std::string id = {};         // empty: it is tried for every token
  std::string algorithm = {};  // empty: any that fits its type
  std::shared_ptr<EVP_PKEY> key = {};
  std::string secret = {};  // in place of `key`, for HS256, HS384 and HS512

  // `used` is the token's "alg": RS, PS, ES or HS with 256, 384 or 512, or EdDSA.
  bool has_signed(std::string_view used, std::string_view text, std::string signature) const;
};

// Reads a JWK set, or a public key or certificate in PEM. Members of a set that are malformed, or
// of another type or use, are skipped. Throws std::invalid_argument if no key is left.
std::vector<SigningKey> read_signing_keys(std::string_view text);
// The same, but a well-formed JWK set may have no key left.
std::vector<SigningKey> read_keys_or_empty_set(std::string_view text);

}  // namespace leveret::server
