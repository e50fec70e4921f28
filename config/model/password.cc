#include "config/model/password.h"

#include <array>
#include <cstddef>
#include <openssl/crypto.h>
#include <openssl/evp.h>

#include "protocol/base/assert.h"
#include "protocol/base/base64.h"
#include "protocol/base/crypto.h"

namespace leveret::config {

namespace {

// password_hash, decoded:
//
//   +------+--------------------------+
//   | salt | digest of salt, password |
//   +------+--------------------------+
//   0      4
//
// kPbkdf2 has a salt of 16 bytes, and the derived key in place of the digest.
std::size_t salt_bytes(std::string_view algorithm) {
  return algorithm == kPbkdf2 ? 16 : 4;
}

// OWASP's figure for SHA-512. Stored hashes rely on it: another figure needs another name.
constexpr int kPbkdf2Rounds = 210'000;

const EVP_MD* digest_named(std::string_view algorithm) {
  if (algorithm.empty() || algorithm == kSaltedSha256) return EVP_sha256();
  if (algorithm == kSaltedSha512 || algorithm == kPbkdf2) return EVP_sha512();
  if (algorithm == "rabbit_password_hashing_md5") return EVP_md5();
  return nullptr;
}

std::string derived_key(std::string_view salt, std::string_view password) {
  std::string key(static_cast<std::size_t>(EVP_MD_get_size(EVP_sha512())), '\0');
  const int ok =
      PKCS5_PBKDF2_HMAC(password.data(), static_cast<int>(password.size()),
                        reinterpret_cast<const unsigned char*>(salt.data()),
                        static_cast<int>(salt.size()), kPbkdf2Rounds, EVP_sha512(),
                        static_cast<int>(key.size()), reinterpret_cast<unsigned char*>(key.data()));
  return ok == 1 ? key : "";
}

std::string salted_hash(std::string_view algorithm, std::string_view salt,
                        std::string_view password) {
  if (algorithm == kPbkdf2) return derived_key(salt, password);
  const EVP_MD* digest = digest_named(algorithm);
  std::string input(salt);
  input += password;
  std::array<unsigned char, EVP_MAX_MD_SIZE> hash{};
  unsigned int size = 0;
  const int ok =
      EVP_Digest(input.data(), input.size(), hash.data(), &size, digest, /*impl=*/nullptr);
  OPENSSL_cleanse(input.data(), input.size());
  // A provider without this digest (MD5 in FIPS mode) gives no hash, which equals no stored one.
  if (ok != 1) return {};
  return std::string(reinterpret_cast<const char*>(hash.data()), size);
}

}  // namespace

bool same_secret(std::string_view a, std::string_view b) {
  return a.size() == b.size() && CRYPTO_memcmp(a.data(), b.data(), a.size()) == 0;
}

std::string apply_cipher(std::string_view key, std::string_view bytes) {
  LEVERET_ASSERT(key.size() == 32);
  constexpr std::array<unsigned char, 16> kCounter{};
  std::string result(bytes.size(), '\0');
  int size = 0;
  EVP_CIPHER_CTX* context = EVP_CIPHER_CTX_new();
  const bool ok = context != nullptr &&
                  EVP_EncryptInit_ex(context, EVP_aes_256_ctr(), nullptr,
                                     reinterpret_cast<const unsigned char*>(key.data()),
                                     kCounter.data()) == 1 &&
                  EVP_EncryptUpdate(context, reinterpret_cast<unsigned char*>(result.data()), &size,
                                    reinterpret_cast<const unsigned char*>(bytes.data()),
                                    static_cast<int>(bytes.size())) == 1;
  EVP_CIPHER_CTX_free(context);
  return ok ? result : "";
}

std::string hash_password(std::string_view password, std::string_view algorithm) {
  const std::string salt = random_bytes(salt_bytes(algorithm));
  return encode_base64(salt + salted_hash(algorithm, salt, password));
}

bool verify_password(const UserDefinition& user, std::string_view password) {
  const EVP_MD* digest = digest_named(user.hashing_algorithm);
  const std::size_t salted = salt_bytes(user.hashing_algorithm);
  const std::optional<std::string> stored = decode_base64(user.password_hash);
  if (digest == nullptr || !stored || stored->size() <= salted || password.empty()) {
    verify_nothing(password);
    return false;
  }
  const std::string_view salt = std::string_view(*stored).substr(0, salted);
  const std::string_view expected = std::string_view(*stored).substr(salted);
  const std::string actual = salted_hash(user.hashing_algorithm, salt, password);
  return same_secret(actual, expected);
}

void verify_nothing(std::string_view password) {
  static const UserDefinition kNobody{
      .name = {},
      .password_hash = hash_password("nobody"),
      .hashing_algorithm = "rabbit_password_hashing_sha256",
      .tags = {},
      .limits = {},
  };
  // Not the empty password, which verify_password hands back to here.
  static_cast<void>(verify_password(kNobody, password.empty() ? "-" : password));
}

std::optional<std::string> check_password_hash(const std::string& hash,
                                               const std::string& algorithm) {
  const EVP_MD* digest = digest_named(algorithm);
  if (digest == nullptr) {
    return "unknown hashing algorithm '" + algorithm +
           "'; expected rabbit_password_hashing_sha256, _sha512 or _md5";
  }
  const std::optional<std::string> bytes = decode_base64(hash);
  const std::size_t wanted =
      salt_bytes(algorithm) + static_cast<std::size_t>(EVP_MD_get_size(digest));
  if (bytes && bytes->size() == wanted) return std::nullopt;
  return "not a salted password hash; expected base64 of " + std::to_string(wanted) +
         " bytes, got " + (bytes ? std::to_string(bytes->size()) : "text that is not base64");
}

}  // namespace leveret::config
