#include "server/core/auth/token.h"

#include <algorithm>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include "protocol/base/base64.h"
#include "protocol/utf8.h"
#include "server/core/auth/scopes.h"

namespace leveret::server {
namespace {

std::string token_part(std::string_view text) {
  const auto bytes = decode_base64url(std::string(text));
  if (!bytes) throw std::invalid_argument("it is not base64url");
  return *bytes;
}

// The words of a text, or the texts in a list. As in RabbitMQ, values of other types are skipped:
// the issuer may use a claim for something else.
std::vector<std::string> claimed_words(protocol::FieldTable claims, std::string_view name) {
  const protocol::FieldValue value = claims.get(name);
  if (value.string()) return split_words(value.payload, " ");
  std::vector<std::string> words;
  for (const protocol::FieldValue& item : value.items()) {
    if (item.string() && !item.payload.empty()) words.emplace_back(item.payload);
  }
  return words;
}

// `path` names a claim, or a claim nested in objects and lists, such as realm_access.roles.
void add_scopes(protocol::FieldTable claims, std::string_view path, const std::string& server,
                std::vector<std::string>* scopes) {
  if (const auto value = claims.find(path); value && !value->is_void()) {
    // An object has the scopes of each resource server, without their prefix.
    const auto by_server = value->table();
    for (const std::string& scope :
         by_server ? claimed_words(*by_server, server) : claimed_words(claims, path)) {
      scopes->push_back(by_server ? fmt::format("{}.{}", server, scope) : scope);
    }
    return;
  }
  const auto [outer, inner] = split_at(path, '.');
  const protocol::FieldValue value = claims.get(outer);
  if (const auto object = value.table()) add_scopes(*object, inner, server, scopes);
  for (const protocol::FieldValue& item : value.items()) {
    if (const auto object = item.table()) add_scopes(*object, inner, server, scopes);
  }
}

std::string claimed_user(const JsonFields& claims, const config::OAuthSettings& settings) {
  std::vector<std::string> candidates = settings.preferred_username_claims;
  candidates.emplace_back("sub");
  candidates.emplace_back("client_id");
  for (const std::string& claim : candidates) {
    const auto value = claims.find(claim);
    if (value && value->string() && !value->payload.empty()) return claims.name(claim);
  }
  return "unknown";
}

// A claim may be as large as the token.
std::string shortened_claim(const std::string& text) {
  constexpr std::size_t kShownMax = 500;
  return text.size() <= kShownMax ? text
                                  : text.substr(0, protocol::utf8_cut(text, kShownMax)) + "...";
}

std::string shortened_claim(const std::vector<std::string>& words) {
  return shortened_claim(fmt::to_string(fmt::join(words, " ")));
}

std::vector<std::string> claimed_scopes(const JsonFields& claims,
                                        const config::OAuthSettings& settings) {
  std::vector<std::string> given;
  for (const std::string& path : split_words(
           "scope authorization.permissions.scopes " + settings.additional_scopes_key, " ")) {
    add_scopes(claims.all(), path, settings.resource_server_id, &given);
  }
  return given;
}

std::vector<std::string> scopes_of(const JsonFields& claims, const std::vector<std::string>& given,
                                   const config::OAuthSettings& settings) {
  std::vector<std::string> scopes;
  for (const std::string& word : given) {
    const auto alias = settings.scope_aliases.find(word);
    for (const std::string& scope :
         alias == settings.scope_aliases.end() ? std::vector{word} : alias->second) {
      if (scope.starts_with(settings.scope_prefix))
        scopes.push_back(scope.substr(settings.scope_prefix.size()));
    }
  }
  for (const auto& [name, value] : claims.all()) {
    if (!value.string() || name == "vhost" || value.payload.size() > UINT8_MAX) continue;
    for (std::string& scope : scopes) expand_in_scope(scope, name, value.payload);
  }
  return scopes;
}

std::int64_t claimed_time(const JsonFields& claims, const char* name) {
  const auto seconds = claims.require(name).number();
  if (!seconds) throw std::invalid_argument(fmt::format("{} should be a number", name));
  return static_cast<std::int64_t>(std::clamp(*seconds, 0.0, 1e12));
}

}  // namespace

Token::Token(std::string_view text) {
  if (text.size() > kBytesMax) throw std::invalid_argument("it is larger than 64 KiB");
  const auto [header, rest] = split_at(text, '.');
  const auto [claims, signature] = split_at(rest, '.');
  header_ = JsonFields::parse(token_part(header));
  claims_ = JsonFields::parse(token_part(claims));
  signature_ = token_part(signature);
  signed_text_ = text.substr(0, header.size() + 1 + claims.size());
  if (header_.has("crit")) throw std::invalid_argument("it relies on an extension");
}

bool Token::is_signed_by(const std::vector<SigningKey>& keys) const {
  const std::string id = header_.text_or("kid");
  return std::any_of(keys.begin(), keys.end(), [&](const SigningKey& key) {
    return (key.id.empty() || id.empty() || key.id == id) &&
           key.has_signed(header_.text("alg"), signed_text_, signature_);
  });
}

std::string Token::describe_key() const {
  return shortened_claim(fmt::format("alg '{}' and kid '{}'",
                                     header_.get("alg").string().value_or(""),
                                     header_.get("kid").string().value_or("")));
}

Identity Token::identity(const config::OAuthSettings& settings, std::int64_t now_s,
                         std::string_view issuer_alias) const {
  constexpr std::int64_t kClockSkewS = 60;
  Identity holder{claimed_user(claims_, settings), Identity::Source::kToken};
  const auto refuse = [&holder](const std::string& reason) {
    throw std::invalid_argument(fmt::format("{} (user '{}')", reason, holder.name));
  };
  if (!settings.algorithms.empty() && !has_word(settings.algorithms, header_.text_or("alg"))) {
    refuse(fmt::format(
        "its signature algorithm is not in auth.oauth2.algorithms; found {}, wanted {}",
        shortened_claim(header_.text_or("alg")), fmt::join(settings.algorithms, " or ")));
  }
  if (claims_.has("exp")) {
    holder.expires_at_s = claimed_time(claims_, "exp");
    if (holder.expires_at_s <= now_s)
      refuse(fmt::format("it has expired, {} seconds ago", now_s - holder.expires_at_s));
  } else if (settings.require_exp) {
    refuse("it has no claim exp, which auth.oauth2.require_exp demands");
  }
  if (claims_.has("nbf") && claimed_time(claims_, "nbf") > now_s + kClockSkewS)
    refuse(fmt::format("it is not valid yet, but in {} seconds",
                       claimed_time(claims_, "nbf") - now_s));
  const std::vector<std::string> audience = claimed_words(claims_.all(), "aud");
  if (settings.verify_aud && !has_word(audience, settings.resource_server_id)) {
    refuse(fmt::format("its audience is not {}, but [{}]", settings.resource_server_id,
                       shortened_claim(audience)));
  }
  if (!settings.issuer.empty()) {
    const std::string issuer = claims_.text_or("iss");
    if (issuer != settings.issuer && (issuer_alias.empty() || issuer != issuer_alias))
      refuse(
          fmt::format("its issuer is not {}, but '{}'", settings.issuer, shortened_claim(issuer)));
  }
  const std::vector<std::string> given = claimed_scopes(claims_, settings);
  holder.found_scopes = shortened_claim(given);
  holder.scopes = scopes_of(claims_, given, settings);
  for (const std::string& scope : holder.scopes) {
    if (scope.starts_with("tag:")) holder.tags.push_back(scope.substr(4));
  }
  return holder;
}

}  // namespace leveret::server
