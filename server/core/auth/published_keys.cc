#include "server/core/auth/published_keys.h"

#include <stdexcept>
#include <string_view>
#include <utility>

#include "protocol/base/url.h"
#include "server/runtime/process/log_area.h"

namespace leveret::server {
namespace {

std::string discovery_url_of(std::string_view issuer) {
  if (issuer.ends_with('/')) issuer.remove_suffix(1);
  return std::string(issuer) + "/.well-known/openid-configuration";
}

Url https_url(const std::string& text) {
  std::optional<Url> url = parse_url(text);
  if (!url || url->scheme != "https" || url->host.empty())
    throw std::runtime_error("the address of the keys is not an https address");
  return std::move(*url);
}

std::string fetch_document(const Url& url, const OutboundClient& client) {
  OutboundResponse answer =
      client.fetch({.url = url, .timeout = std::chrono::seconds(3), .body_max = 1U << 20});
  if (answer.status != 200) throw std::runtime_error("status " + std::to_string(answer.status));
  return std::move(answer.body);
}

}  // namespace

PublishedKeys::PublishedKeys(const config::OAuthSettings& settings, const Clock& clock)
    : jwks_url_(settings.jwks_url),
      discovery_url_(jwks_url_.empty() ? discovery_url_of(settings.issuer) : ""),
      clock_(clock) {}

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

PublishedKeys::Keys PublishedKeys::download(const OutboundClient& client) const {
  std::string asked = "the issuer";
  try {
    Url url = https_url(jwks_url_.empty() ? discovery_url_ : jwks_url_);
    asked = url.shown();
    if (jwks_url_.empty()) {
      url = https_url(JsonFields::parse(fetch_document(url, client)).text("jwks_uri"));
      asked = url.shown();
    }
    std::vector<SigningKey> keys = read_keys_or_empty_set(fetch_document(url, client));
    // Ignore symmetric keys: anyone who can fetch the key set could sign with them.
    std::erase_if(keys, [](const SigningKey& key) { return !key.key; });
    if (keys.empty()) {
      log_of(LogArea::kAuth).warn("{} lists no usable signing key, so tokens are refused", asked);
    }
    return std::make_shared<const std::vector<SigningKey>>(std::move(keys));
  } catch (const std::exception& error) {
    log_of(LogArea::kAuth).error("no keys from {}: {}", asked, error.what());
    return nullptr;
  }
}

}  // namespace leveret::server
