#include "server/auth/token_issuer.h"

#include <chrono>
#include <string>
#include <utility>

#include "config/base64.h"
#include "config/password.h"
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
  if (!settings_.jwks_url.empty() || settings_.sign_on)
    tls_ = std::make_shared<TlsContext>(TlsClientSettings{settings_.ca_file});
}

std::vector<SigningKey> TokenIssuer::published_keys(MonotonicMs age_max) {
  const Lock lock(mutex_);
  if (settings_.jwks_url.empty() || (tried_at_ && clock_.now_ms() - *tried_at_ < age_max))
    return published_;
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

std::string TokenIssuer::sign_on_address(std::string_view verifier) const {
  const config::SignOnSettings& client = *settings_.sign_on;
  return client.authorization_url +
         (client.authorization_url.find('?') == std::string::npos ? "?" : "&") +
         config::encode_query(
             {{"response_type", "code"},
              {"client_id", client.client_id},
              {"scope", client.scopes},
              {"code_challenge_method", "S256"},
              {"code_challenge", config::encode_base64url(config::sha256(verifier))}});
}

std::string TokenIssuer::token_for(const config::Query& form) const {
  const config::SignOnSettings& client = *settings_.sign_on;
  config::Query grant{{"grant_type", "authorization_code"}, {"client_id", client.client_id}};
  if (!client.client_secret.empty()) grant.emplace("client_secret", client.client_secret);
  for (const char* key : {"code", "code_verifier", "redirect_uri"})
    grant.emplace(key, config::value_or(form, key));
  HttpRequest request;
  request.method = "POST";
  request.headers["content-type"] = "application/x-www-form-urlencoded";
  request.body = config::encode_query(grant);
  const config::Url url = config::parse_url(client.token_url).value();
  try {
    const JsonFields answer =
        JsonFields::parse(fetch(url, tls_, {std::chrono::seconds(5)}, request, 1U << 20).body);
    if (answer.has("error")) throw std::runtime_error(answer.name("error"));
    return answer.text("access_token");
  } catch (const std::exception& error) {
    log_of(LogArea::kAuth).warn("no token from {}: {}", url.shown(), error.what());
    return "";
  }
}

}  // namespace leveret::server
