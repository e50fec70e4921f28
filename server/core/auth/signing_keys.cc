#include "server/core/auth/signing_keys.h"

#include <algorithm>
#include <array>
#include <bit>
#include <cstddef>
#include <openssl/core_names.h>
#include <openssl/ec.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/pem.h>
#include <openssl/rsa.h>
#include <optional>
#include <utility>

#include "config/model/password.h"
#include "protocol/base/base64.h"
#include "server/runtime/json/fields.h"

namespace leveret::server {
namespace {

template <typename Type, typename Free>
auto owned(Type* pointer, Free free) {
  return std::unique_ptr<Type, Free>(pointer, free);
}

const unsigned char* octets(std::string_view bytes) {
  return reinterpret_cast<const unsigned char*>(bytes.data());
}

EVP_PKEY* key_from(const char* type, OSSL_PARAM first, OSSL_PARAM second) {
  std::array parameters{first, second, OSSL_PARAM_construct_end()};
  const auto context = owned(EVP_PKEY_CTX_new_from_name(nullptr, type, nullptr), EVP_PKEY_CTX_free);
  EVP_PKEY* key = nullptr;
  if (EVP_PKEY_fromdata_init(context.get()) == 1)
    EVP_PKEY_fromdata(context.get(), &key, EVP_PKEY_PUBLIC_KEY, parameters.data());
  return key;
}

// Throws std::invalid_argument if the field is there and is not text.
std::string jwk_text(protocol::FieldTable jwk, const char* name, const char* otherwise = "") {
  const auto value = jwk.find(name);
  if (!value || value->is_void()) return otherwise;
  if (!value->string()) throw std::invalid_argument(std::string(name) + " should be text");
  return std::string(value->payload);
}

std::string jwk_bytes(protocol::FieldTable jwk, const char* name) {
  return decode_base64url(jwk_text(jwk, name)).value_or("");
}

EVP_PKEY* key_of_jwk(protocol::FieldTable jwk) {
  const std::string type = jwk_text(jwk, "kty");
  std::string curve = jwk_text(jwk, "crv");
  if (type == "RSA") {
    std::string n = jwk_bytes(jwk, "n");
    std::string e = jwk_bytes(jwk, "e");
    if (n.empty() || e.empty()) return nullptr;
    if (std::endian::native == std::endian::little) {
      std::reverse(n.begin(), n.end());
      std::reverse(e.begin(), e.end());
    }
    const auto number = [](const char* name, std::string& bytes) {
      return OSSL_PARAM_construct_BN(name, reinterpret_cast<unsigned char*>(bytes.data()),
                                     bytes.size());
    };
    return key_from("RSA", number(OSSL_PKEY_PARAM_RSA_N, n), number(OSSL_PKEY_PARAM_RSA_E, e));
  }
  const std::string x = jwk_bytes(jwk, "x");
  if (type == "OKP" && curve == "Ed25519")
    return EVP_PKEY_new_raw_public_key(EVP_PKEY_ED25519, nullptr, octets(x), x.size());
  if (type != "EC") return nullptr;
  // Some issuers leave out the leading zeros of a coordinate.
  const std::size_t size = curve == "P-521" ? 66 : curve == "P-384" ? 48 : 32;
  std::string point(1, static_cast<char>(POINT_CONVERSION_UNCOMPRESSED));
  for (const std::string& part : {x, jwk_bytes(jwk, "y")})
    point.append(size - std::min(size, part.size()), '\0').append(part);
  return key_from(
      "EC", OSSL_PARAM_construct_utf8_string(OSSL_PKEY_PARAM_GROUP_NAME, curve.data(), 0),
      OSSL_PARAM_construct_octet_string(OSSL_PKEY_PARAM_PUB_KEY, point.data(), point.size()));
}

EVP_PKEY* key_of_pem(std::string_view text) {
  const auto in = owned(BIO_new_mem_buf(text.data(), static_cast<int>(text.size())), BIO_free);
  std::string no_password;
  if (text.find("BEGIN CERTIFICATE") == text.npos)
    return PEM_read_bio_PUBKEY(in.get(), nullptr, nullptr, no_password.data());
  return X509_get_pubkey(
      owned(PEM_read_bio_X509(in.get(), nullptr, nullptr, no_password.data()), X509_free).get());
}

// A token has the two numbers of an ECDSA signature side by side, and OpenSSL wants them in DER.
std::string der_signature(std::string_view pair) {
  const int half = static_cast<int>(pair.size() / 2);
  const auto signature = owned(ECDSA_SIG_new(), ECDSA_SIG_free);
  ECDSA_SIG_set0(signature.get(), BN_bin2bn(octets(pair), half, nullptr),
                 BN_bin2bn(octets(pair) + half, half, nullptr));
  std::string der(static_cast<std::size_t>(i2d_ECDSA_SIG(signature.get(), nullptr)), '\0');
  auto* out = reinterpret_cast<unsigned char*>(der.data());
  i2d_ECDSA_SIG(signature.get(), &out);
  return der;
}

const EVP_MD* digest_of(std::string_view bits) {
  return bits == "256"   ? EVP_sha256()
         : bits == "384" ? EVP_sha384()
         : bits == "512" ? EVP_sha512()
                         : nullptr;
}

// Returns nothing for a JWK that cannot verify signatures.
std::optional<SigningKey> read_jwk(protocol::FieldTable jwk) try {
  if (jwk_text(jwk, "use", "sig") != "sig") return std::nullopt;
  SigningKey one{jwk_text(jwk, "kid"), jwk_text(jwk, "alg"), owned(key_of_jwk(jwk), EVP_PKEY_free)};
  if (jwk_text(jwk, "kty") == "oct") one.secret = jwk_bytes(jwk, "k");
  if (!one.key && one.secret.empty()) return std::nullopt;
  return one;
} catch (const std::invalid_argument&) {
  return std::nullopt;
}

constexpr const char* kNoSigningKey =
    "no signing key; expected a JWK set, or a public key or certificate in PEM";

}  // namespace

bool SigningKey::has_signed(std::string_view used, std::string_view text,
                            std::string signature) const {
  if (used.size() != 5 || (!algorithm.empty() && algorithm != used)) return false;
  const std::string_view family = used.substr(0, 2);
  const EVP_MD* digest = digest_of(used.substr(2));
  if (digest == nullptr && used != "EdDSA") return false;
  // The type of the key selects the algorithm family. Otherwise a forger could use a public key as
  // an HMAC secret.
  if (!key) {
    std::array<unsigned char, EVP_MAX_MD_SIZE> mac{};
    unsigned size = 0;
    return family == "HS" &&
           HMAC(digest, secret.data(), static_cast<int>(secret.size()), octets(text), text.size(),
                mac.data(), &size) != nullptr &&
           config::same_secret(signature, {reinterpret_cast<const char*>(mac.data()), size});
  }
  const int type = family == "RS" || family == "PS" ? EVP_PKEY_RSA
                   : family == "ES"                 ? EVP_PKEY_EC
                   : used == "EdDSA"                ? EVP_PKEY_ED25519
                                                    : -1;
  if (EVP_PKEY_get_base_id(key.get()) != type) return false;
  if (type == EVP_PKEY_EC) {
    if (std::ssize(signature) != (EVP_PKEY_get_bits(key.get()) + 7) / 8 * 2) return false;
    signature = der_signature(signature);
  }
  const auto context = owned(EVP_MD_CTX_new(), EVP_MD_CTX_free);
  EVP_PKEY_CTX* options = nullptr;
  return EVP_DigestVerifyInit(context.get(), &options, digest, nullptr, key.get()) == 1 &&
         (family != "PS" || EVP_PKEY_CTX_set_rsa_padding(options, RSA_PKCS1_PSS_PADDING) > 0) &&
         EVP_DigestVerify(context.get(), octets(signature), signature.size(), octets(text),
                          text.size()) == 1;
}

std::vector<SigningKey> read_keys_or_empty_set(std::string_view text) {
  std::vector<SigningKey> keys;
  if (text.find("\"keys\"") == text.npos) {
    keys.push_back({.key = owned(key_of_pem(text), EVP_PKEY_free)});
    if (!keys.back().key) throw std::invalid_argument(kNoSigningKey);
    return keys;
  }
  const JsonFields set = JsonFields::parse(text);
  const auto members = set.require("keys").array();
  if (!members) throw std::invalid_argument("keys should be a list");
  for (const protocol::FieldValue& member : *members) {
    if (auto key = read_jwk(member.entries())) keys.push_back(std::move(*key));
  }
  return keys;
}

std::vector<SigningKey> read_signing_keys(std::string_view text) {
  std::vector<SigningKey> keys = read_keys_or_empty_set(text);
  if (keys.empty()) throw std::invalid_argument(kNoSigningKey);
  return keys;
}

}  // namespace leveret::server
