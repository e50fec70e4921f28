#include "server/core/auth/published_keys.h"

#include <stdexcept>
#include <utility>

#include "protocol/base/url.h"
#include "server/runtime/process/log_area.h"

namespace leveret::server {

PublishedKeys::PublishedKeys(const config::OAuthSettings& settings, const Clock& clock)
    : jwks_url_(settings.jwks_url),
      document_(jwks_url_.empty() ? settings.discovery_url : "", clock),
      clock_(clock) {}

std::string PublishedKeys::discovered_issuer() {
  const ProviderDocument::Fields document = document_.last();
  return document ? std::string(document->get("issuer").string().value_or("")) : "";
}

PublishedKeys::Keys PublishedKeys::current() {
  const Lock lock(mutex_);
  return keys_;
}

bool PublishedKeys::has_signed(const Token& token,
                               const std::shared_ptr<const OutboundClient>& client,
                               Workers& fetchers) {
  const Keys before = current();
  const bool key_is_known = token.is_signed_by(*before);
  try {
    refresh(key_is_known, client, fetchers);
  } catch (const LoginBusy&) {
    if (!key_is_known) throw;
  }
  const Keys after = current();
  return after == before ? key_is_known : token.is_signed_by(*after);
}

void PublishedKeys::refresh(bool key_is_known, const std::shared_ptr<const OutboundClient>& client,
                            Workers& fetchers) {
  using std::chrono::milliseconds;
  using std::chrono::steady_clock;
  constexpr MonotonicMs kRefreshMs = 600'000;
  constexpr MonotonicMs kRetryMs = 30'000;
  // Forged tokens must not make the broker flood the issuer with requests.
  constexpr MonotonicMs kBetweenFetchesMs = 3000;
  Lock lock(mutex_);
  const MonotonicMs age_max = !key_is_known        ? kBetweenFetchesMs
                              : last_fetch_failed_ ? kRetryMs
                                                   : kRefreshMs;
  if (last_fetch_ended_ && clock_.now_ms() - *last_fetch_ended_ < age_max) return;
  const steady_clock::time_point began = fetching_since_.value_or(steady_clock::now());
  if (!fetching_since_) {
    fetching_since_ = began;
    fetchers.post([self = shared_from_this(), client] {
      Keys keys = self->download(*client);
      const Lock done(self->mutex_);
      self->last_fetch_failed_ = keys == nullptr;
      if (keys) self->keys_ = std::move(keys);
      self->last_fetch_ended_ = self->clock_.now_ms();
      self->fetching_since_.reset();
      self->fetched_.notify_all();
    });
  }
  // The short wait keeps the first token after an idle time from passing with a withdrawn key.
  const steady_clock::time_point until = began + milliseconds(key_is_known ? 500 : 10'000);
  if ((key_is_known && last_fetch_failed_) || steady_clock::now() >= until) return;
  const WaitLimit::Place place(waiters_);
  while (fetching_since_ == began && steady_clock::now() < until && !place.must_stop())
    fetched_.wait_for(lock.native(), milliseconds(50));
}

PublishedKeys::Keys PublishedKeys::download(const OutboundClient& client) {
  std::string asked = "the issuer";
  try {
    const std::string address =
        jwks_url_.empty() ? document_.fetch(client)->text("jwks_uri") : jwks_url_;
    const std::string text = fetch_from_provider(address, client);
    asked = parse_url(address).value().shown();
    std::vector<SigningKey> keys = read_keys_or_empty_set(text);
    // Ignore symmetric keys: anyone who can fetch the key set could sign with them.
    std::erase_if(keys, [](const SigningKey& key) { return !key.key; });
    if (keys.empty()) {
      log_of(LogArea::kAuth).warn("{} lists no usable signing key, so tokens are refused", asked);
    }
    return std::make_shared<const std::vector<SigningKey>>(std::move(keys));
  } catch (const std::runtime_error& error) {
    log_of(LogArea::kAuth).error("no keys from {}", error.what());
  } catch (const std::exception& error) {
    log_of(LogArea::kAuth).error("no keys from {}: {}", asked, error.what());
  }
  return nullptr;
}

}  // namespace leveret::server
