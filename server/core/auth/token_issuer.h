#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <stdexcept>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/base/clock.h"
#include "protocol/base/url.h"
#include "server/core/auth/generation.h"
#include "server/core/auth/published_keys.h"
#include "server/core/auth/sign_on.h"
#include "server/core/auth/token.h"
#include "server/runtime/http/outbound_client.h"

namespace leveret::server {

// The trusted OAuth 2 server. Its tokens are verified with the keys in files and with the keys that
// it publishes. Any thread that may block.
class TokenIssuer {
 public:
  // Reads the key files and the CA file, and loads libcurl if needed. Throws std::runtime_error.
  TokenIssuer(config::OAuthSettings settings, const Clock& clock);

  // For a reload, before this object is shared. Takes over the published keys if their address is
  // the same, and the generation if the settings and key files are the same, apart from the proxy.
  void continue_from(const TokenIssuer& before);
  // Two issuers of the same generation treat every token alike.
  std::uint64_t generation() const { return generation_; }

  // Verifies a token and returns its user. Throws std::invalid_argument with the reason to refuse
  // the token, and LoginBusy. Keys are downloaded on `fetchers`; see PublishedKeys.
  Identity verify_token(std::string_view text, Workers& fetchers) const;

  const config::OAuthSettings& settings() const { return settings_; }
  // Null: single sign-on is not configured.
  SignOn* sign_on() const { return sign_on_.get(); }

 private:
  // The name that the issuer has in its OpenID configuration, if the token needs it. May block.
  std::string discovered_issuer(const Token& token) const;

  const config::OAuthSettings settings_;
  const Clock& clock_;
  std::vector<SigningKey> from_files_;
  std::string files_digest_;
  std::uint64_t generation_ = new_backend_generation();
  std::shared_ptr<const OutboundClient> http_;  // null: the settings name no server
  std::shared_ptr<PublishedKeys> published_;    // null: there are only files
  mutable std::atomic<bool> has_warned_about_exp_{false};
  std::unique_ptr<SignOn> sign_on_;
};

}  // namespace leveret::server
