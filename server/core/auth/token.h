#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <stdexcept>
#include <string>
#include <string_view>
#include <vector>

#include "config/access_settings.h"
#include "server/core/auth/identity.h"
#include "server/core/auth/signing_keys.h"
#include "server/runtime/json/fields.h"

namespace leveret::server {

// A JSON Web Token. All functions throw std::invalid_argument with the reason to refuse it.
class Token {
 public:
  static constexpr std::size_t kBytesMax = 64 * 1024;
  // Whether a password has the form of a token.
  static bool resembles(std::string_view text) {
    return text.starts_with("e") && std::count(text.begin(), text.end(), '.') == 2;
  }

  explicit Token(std::string_view text);

  bool is_signed_by(const std::vector<SigningKey>& keys) const;
  // The algorithm and the key that the header names, for the log.
  std::string describe_key() const;
  std::string_view issuer() const { return claims_.get("iss").string().value_or(""); }
  // Checks time, audience and issuer. `issuer_alias` is accepted too, unless it is empty.
  // REQUIRES: is_signed_by() a trusted key.
  Identity identity(const config::OAuthSettings& settings, std::int64_t now_s,
                    std::string_view issuer_alias = "") const;

 private:
  JsonFields header_;
  JsonFields claims_;
  std::string signed_text_;
  std::string signature_;
};

}  // namespace leveret::server
