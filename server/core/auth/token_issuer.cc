#include "server/core/auth/token_issuer.h"

#include <string>
#include <utility>

#include "config/model/password.h"
#include "config/yaml/yaml_text.h"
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
  if (settings_.sign_on) sign_on_ = std::make_unique<SignOn>(*settings_.sign_on, http_, clock);
}

void TokenIssuer::continue_from(const TokenIssuer& before) {
  if (published_ && before.published_ && published_->has_source_of(*before.published_))
    published_ = before.published_;
  config::OAuthSettings old = before.settings_;
  old.proxy_url = settings_.proxy_url;
  old.no_proxy = settings_.no_proxy;
  if (settings_ == old && files_digest_ == before.files_digest_) generation_ = before.generation_;
}

std::string TokenIssuer::discovered_issuer(const Token& token) const {
  if (token.issuer() == settings_.issuer) return "";
  const std::string name = published_ ? published_->discovered_issuer() : "";
  const bool has_document = sign_on_ && !settings_.discovery_url.empty() &&
                            settings_.sign_on->discovery_url == settings_.discovery_url;
  return name.empty() && has_document ? sign_on_->discovered_issuer() : name;
}

Identity TokenIssuer::verify_token(std::string_view text, Workers& fetchers) const {
  const Token token(text);
  if (!token.is_signed_by(from_files_) &&
      !(published_ && published_->has_signed(token, http_, fetchers))) {
    throw std::invalid_argument("no known key has signed it; it has " + token.describe_key());
  }
  Identity holder = token.identity(settings_, clock_.wall_ms() / 1000, discovered_issuer(token));
  if (holder.expires_at_s == 0 && !has_warned_about_exp_.exchange(true)) {
    log_of(LogArea::kAuth)
        .warn(
            "the token of user '{}' never expires, because it has no claim exp; set "
            "auth.oauth2.require_exp to refuse such tokens",
            holder.name);
  }
  return holder;
}

}  // namespace leveret::server
