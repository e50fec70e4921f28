#include "server/auth/token_issuer.h"

#include <chrono>
#include <string>
#include <utility>

#include "config/yaml_text.h"
#include "server/http/client.h"
#include "server/process/log_area.h"

namespace leveret::server {

TokenIssuer::TokenIssuer(config::OAuthSettings settings, const Clock& clock)
    : settings_(std::move(settings)), clock_(clock) {
  for (const std::string& file : settings_.key_files) {
    try {
      for (SigningKey& key : read_signing_keys(config::read_text_file(file)))
        from_files_.push_back(std::move(key));
    } catch (const std::invalid_argument& error) {
      throw std::runtime_error(file + ": " + error.what());
    }
  }
  if (!settings_.jwks_url.empty())
    tls_ = std::make_shared<TlsContext>(TlsClientSettings{settings_.ca_file});
}

std::vector<SigningKey> TokenIssuer::published_keys(MonotonicMs age_max) {
  const Lock lock(mutex_);
  if (!tls_ || (tried_at_ && clock_.now_ms() - *tried_at_ < age_max)) return published_;
  const config::Url url = config::parse_url(settings_.jwks_url).value();
  try {
    const HttpResponse answer = fetch(url, tls_, {std::chrono::seconds(3)}, {}, 1U << 20);
    if (answer.status != 200) throw std::runtime_error("status " + std::to_string(answer.status));
    published_ = read_signing_keys(answer.body);
    // A secret that is published is none.
    std::erase_if(published_, [](const SigningKey& key) { return !key.key; });
  } catch (const std::exception& error) {
    log_of(LogArea::kAuth).error("no keys from {}: {}", url.shown(), error.what());
  }
  tried_at_ = clock_.now_ms();
  return published_;
}

Identity TokenIssuer::holder_of(std::string_view text) {
  constexpr MonotonicMs kKeysHoldMs = 600'000;
  // Forged tokens must not turn the broker into a flood for the issuer.
  constexpr MonotonicMs kBetweenFetchesMs = 3000;
  const Token token(text);
  if (!token.is_signed_by(from_files_) && !token.is_signed_by(published_keys(kKeysHoldMs)) &&
      !token.is_signed_by(published_keys(kBetweenFetchesMs))) {
    throw std::invalid_argument("no known key has signed it");
  }
  return token.identity(settings_, clock_.wall_ms() / 1000);
}

}  // namespace leveret::server
