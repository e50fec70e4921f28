#pragma once

#include <memory>
#include <optional>
#include <stdexcept>
#include <string_view>
#include <vector>

#include "config/url.h"
#include "protocol/base/clock.h"
#include "protocol/base/mutex.h"
#include "server/auth/token.h"
#include "server/net/tls_context.h"

namespace leveret::server {

// The OAuth 2 server whose tokens are believed, known by its keys. Those of its JWKS address are
// fetched with the first token, again when they are ten minutes old, and when a token fits none.
// While the address does not answer the last ones hold. Any thread that may block.
class TokenIssuer {
 public:
  // Reads the files. Throws std::runtime_error.
  TokenIssuer(config::OAuthSettings settings, const Clock& clock);

  // Throws std::invalid_argument with the reason to refuse it.
  Identity holder_of(std::string_view text);

  // The authorization code flow with PKCE, for the management page. The browser keeps verifier and
  // state, and adds its redirect_uri to the address.
  bool offers_sign_on() const { return settings_.sign_on.has_value(); }
  // Both REQUIRE: offers_sign_on().
  std::string sign_on_address(std::string_view verifier) const;
  // `form`: code, code_verifier and redirect_uri. Empty: the server gives none, which is logged.
  std::string token_for(const config::Query& form) const;

 private:
  // Fetches them unless the last try is younger than that.
  std::vector<SigningKey> published_keys(MonotonicMs age_max);

  const config::OAuthSettings settings_;
  const Clock& clock_;
  std::vector<SigningKey> from_files_;
  std::shared_ptr<const TlsContext> tls_;
  Mutex mutex_;
  std::vector<SigningKey> published_ LV_GUARDED_BY(mutex_);
  std::optional<MonotonicMs> tried_at_ LV_GUARDED_BY(mutex_);
};

}  // namespace leveret::server
