#pragma once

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
#include "server/core/auth/token.h"
#include "server/runtime/http/outbound_client.h"

namespace leveret::server {

// The OAuth 2 server whose tokens are believed, known by the keys in files and by those that it
// publishes. Any thread that may block.
class TokenIssuer {
 public:
  // Reads the key files and the CA file, and loads libcurl if needed. Throws std::runtime_error.
  TokenIssuer(config::OAuthSettings settings, const Clock& clock);

  // For a reload, before this object is shared. Takes over the published keys if their address is
  // the same, and the generation if the settings and key files are the same, apart from the proxy.
  void continue_from(const TokenIssuer& before);
  // Two issuers of the same generation treat every token alike.
  std::uint64_t generation() const { return generation_; }

  // Throws std::invalid_argument with the reason to refuse the token, and LoginBusy. `fetchers`:
  // see PublishedKeys.
  Identity holder_of(std::string_view text, Workers& fetchers) const;

  // The authorization code flow with PKCE, for the management page. The browser keeps verifier and
  // state, and adds its redirect_uri to the address.
  bool offers_sign_on() const { return settings_.sign_on.has_value(); }
  // Both REQUIRE: offers_sign_on().
  std::string sign_on_address(std::string_view verifier) const;
  // `form`: code, code_verifier and redirect_uri. Empty: the server gives none, which is logged.
  std::string token_for(const Query& form) const;

 private:
  const config::OAuthSettings settings_;
  const Clock& clock_;
  std::vector<SigningKey> from_files_;
  std::string files_digest_;
  std::uint64_t generation_ = new_backend_generation();
  std::shared_ptr<const OutboundClient> http_;  // null: the settings name no server
  std::shared_ptr<PublishedKeys> published_;    // null: there are only files
  mutable WaitLimit sign_ons_{16, 16, "too many sign-ons are waiting for an answer", false};
};

}  // namespace leveret::server
