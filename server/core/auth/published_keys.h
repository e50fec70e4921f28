#pragma once

#include <chrono>
#include <condition_variable>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "config/access_settings.h"
#include "protocol/base/clock.h"
#include "protocol/base/mutex.h"
#include "server/core/auth/provider_document.h"
#include "server/core/auth/token.h"
#include "server/core/auth/waiting.h"
#include "server/runtime/http/outbound_client.h"

namespace leveret::server {

// The keys that an OAuth 2 server publishes. They are fetched with the first token, again when they
// are ten minutes old, and when a token fits none of them. A key set that can be read replaces the
// old one, even if it is empty. While the server does not answer, the last keys stay in use.
// Any thread that may block.
class PublishedKeys : public std::enable_shared_from_this<PublishedKeys> {
 public:
  // REQUIRES: the settings have a jwks_url, or discover their keys.
  PublishedKeys(const config::OAuthSettings& settings, const Clock& clock);

  bool has_source_of(const PublishedKeys& other) const {
    return jwks_url_ == other.jwks_url_ && document_.address() == other.document_.address();
  }
  // What the OpenID configuration calls the issuer, which is what its tokens have. Empty if the
  // keys were not found through it.
  std::string discovered_issuer();
  // Fetches run on `fetchers`. A token of a known key waits half a second at most, and only for the
  // periodic refresh. Other tokens wait for the fetch. Throws LoginBusy if too many do.
  bool has_signed(const Token& token, const std::shared_ptr<const OutboundClient>& client,
                  Workers& fetchers);

 private:
  using Keys = std::shared_ptr<const std::vector<SigningKey>>;

  Keys current();
  // Starts a fetch if one is due, and waits for it as far as the token has to.
  void refresh(bool key_is_known, const std::shared_ptr<const OutboundClient>& client,
               Workers& fetchers);
  // Returns null after a failure, and logs the reason.
  Keys download(const OutboundClient& client);

  const std::string jwks_url_;
  ProviderDocument document_;  // not used if jwks_url_ is set
  const Clock& clock_;
  WaitLimit waiters_{64, 64, "too many logins are waiting for the keys of the OAuth 2 server",
                     true};
  Mutex mutex_;
  std::condition_variable fetched_;
  Keys keys_ LV_GUARDED_BY(mutex_) = std::make_shared<const std::vector<SigningKey>>();
  std::optional<std::chrono::steady_clock::time_point> fetching_since_ LV_GUARDED_BY(mutex_);
  std::optional<MonotonicMs> last_fetch_ended_ LV_GUARDED_BY(mutex_);
  bool last_fetch_failed_ LV_GUARDED_BY(mutex_) = false;
};

}  // namespace leveret::server
