#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "config/model/definitions.h"

namespace leveret::config {

inline constexpr std::string_view kSaltedSha256 = "rabbit_password_hashing_sha256";
inline constexpr std::string_view kSaltedSha512 = "rabbit_password_hashing_sha512";
// Takes a tenth of a second or more, so no loop may compute it. RabbitMQ does not know it.
inline constexpr std::string_view kPbkdf2 = "leveret_pbkdf2_sha512";

// Takes the same time wherever the two differ.
bool same_secret(std::string_view a, std::string_view b);

// AES-256 in counter mode, which is its own inverse. It does not detect changes of the bytes.
// REQUIRES: the key has 32 bytes, and encrypts no other text.
std::string apply_cipher(std::string_view key, std::string_view bytes);

// A password_hash with a new salt. REQUIRES: the algorithm is known; empty means SHA-256.
std::string hash_password(std::string_view password, std::string_view algorithm = kSaltedSha256);

// Constant in time for equal lengths; false for a user without a password, and for the empty
// password whatever the user's hash is, as in RabbitMQ.
bool verify_password(const UserDefinition& user, std::string_view password);

// The time of one verification, for a user that does not exist: so that an answer does not tell.
void verify_nothing(std::string_view password);

// Empty if `hash` is the base64 of a salt and a digest of that algorithm; else what is wrong with
// either of them.
std::optional<std::string> check_password_hash(const std::string& hash,
                                               const std::string& algorithm);

}  // namespace leveret::config
