#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "config/access_settings.h"
#include "server/core/auth/provider_document.h"

namespace leveret::server {

// The management UI as a client of an OpenID provider, by the authorization code flow with PKCE.
// The browser keeps the verifier and the state, and never sees the access or refresh token. Any
// thread that may block.
class SignOn {
 public:
  // The provider's answer to a request for a token.
  struct Grant {
    std::string access_token = {};  // empty after a failure
    std::string refresh_token = {};
    std::string id_token = {};
    std::string error = {};      // for the log; it contains no token
    bool is_unanswered = false;  // a later request may succeed
  };

  SignOn(config::SignOnSettings settings, std::shared_ptr<const OutboundClient> http,
         const Clock& clock);

  const config::SignOnSettings& settings() const { return settings_; }
  // The browser adds its state and redirect_uri. Throws std::runtime_error if it is not known.
  std::string authorization_address(std::string_view verifier);
  // Empty if the provider has no such endpoint.
  std::string logout_address(const std::string& id_token);
  // Whether the browser adds post_logout_redirect_uri. A set-up for release 0.4.0 has registered
  // none, so the provider would show an error.
  bool returns_after_logout() const;
  // The issuer in the OpenID configuration. Empty if that cannot be read.
  std::string discovered_issuer();

  // `form` has code, code_verifier and redirect_uri.
  Grant redeem(const Query& form);
  // `origin` is that of the management UI.
  Grant renew(const std::string& refresh_token, const std::string& origin);

 private:
  // The address from the settings, or else from the OpenID configuration. Throws
  // std::runtime_error.
  std::string endpoint(const std::string& configured, const char* name);
  OutboundRequest token_request(Query form, const std::string& origin);
  Grant request_token(const Query& form, const std::string& origin);

  const config::SignOnSettings settings_;
  const std::shared_ptr<const OutboundClient> http_;
  ProviderDocument document_;
  WaitLimit requests_{16, 16, "too many sign-ons are waiting for an answer", false};
};

}  // namespace leveret::server
