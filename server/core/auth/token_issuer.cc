#include "server/core/auth/token_issuer.h"

#include <chrono>
#include <string>
#include <utility>

#include "config/model/password.h"
#include "config/yaml/yaml_text.h"
#include "protocol/base/base64.h"
#include "protocol/base/crypto.h"
#include "server/runtime/net/tls_context.h"
#include "server/runtime/process/log_area.h"

namespace leveret::server {

TokenIssuer::TokenIssuer(config::OAuthSettings settings, const Clock& clock)
    : settings_(std::move(settings)), clock_(clock) {
  for (const std::string& file : settings_.key_files) {
    try {
      const std::string text = config::read_text_file(file);
      files_digest_ += sha256(text);
      for (SigningKey& key : read_signing_keys(text)) from_files_.push_back(std::move(key));
    } catch (const std::invalid_argument& error) {
      throw std::runtime_error(file + ": " + error.what());
    }
  }
  if (settings_.fetches_keys()) published_ = std::make_shared<PublishedKeys>(settings_, clock);
  if (settings_.makes_requests()) {
    http_ = std::make_shared<OutboundClient>(
        std::make_shared<TlsContext>(TlsClientSettings{settings_.ca_file}), settings_.proxy_url,
        settings_.no_proxy);
  }
}

void TokenIssuer::continue_from(const TokenIssuer& before) {
  if (published_ && before.published_ && published_->has_source_of(*before.published_))
    published_ = before.published_;
  config::OAuthSettings old = before.settings_;
  old.proxy_url = settings_.proxy_url;
  old.no_proxy = settings_.no_proxy;
  if (settings_ == old && files_digest_ == before.files_digest_) generation_ = before.generation_;
}

Identity TokenIssuer::verify_token(std::string_view text, Workers& fetchers) const {
  const Token token(text);
  if (!token.is_signed_by(from_files_) &&
      !(published_ && published_->has_signed(token, http_, fetchers))) {
    throw std::invalid_argument("no known key has signed it");
  }
  Identity holder = token.identity(settings_, clock_.wall_ms() / 1000);
  if (holder.expires_at_s == 0 && !has_warned_about_exp_.exchange(true)) {
    log_of(LogArea::kAuth)
        .warn(
            "the token of user '{}' never expires, because it has no claim exp; set "
            "auth.oauth2.require_exp to refuse such tokens",
            holder.name);
  }
  return holder;
}

std::string TokenIssuer::sign_on_address(std::string_view verifier) const {
  const config::SignOnSettings& client = *settings_.sign_on;
  return client.authorization_url +
         (client.authorization_url.find('?') == std::string::npos ? "?" : "&") +
         encode_query({{"response_type", "code"},
                       {"client_id", client.client_id},
                       {"scope", client.scopes},
                       {"code_challenge_method", "S256"},
                       {"code_challenge", encode_base64url(sha256(verifier))}});
}

std::string TokenIssuer::token_for(const Query& form) const {
  const config::SignOnSettings& client = *settings_.sign_on;
  Query grant{{"grant_type", "authorization_code"}, {"client_id", client.client_id}};
  if (!client.client_secret.empty()) grant.emplace("client_secret", client.client_secret);
  for (const char* key : {"code", "code_verifier", "redirect_uri"})
    grant.emplace(key, value_or(form, key));
  const OutboundRequest request{.url = parse_url(client.token_url).value(),
                                .form = std::move(grant),
                                .timeout = std::chrono::seconds(5),
                                .body_max = 1U << 20};
  try {
    const WaitLimit::Place place(sign_ons_);
    const JsonFields answer = JsonFields::parse(http_->fetch(request).body);
    if (answer.has("error")) throw std::runtime_error(answer.name("error"));
    return answer.text("access_token");
  } catch (const std::exception& error) {
    log_of(LogArea::kAuth).warn("no token from {}: {}", request.url.shown(), error.what());
    return "";
  }
}

}  // namespace leveret::server
