#include "server/core/auth/sign_on.h"

#include <chrono>
#include <fmt/format.h>
#include <stdexcept>
#include <utility>

#include <boost/algorithm/string/replace.hpp>

#include "protocol/base/base64.h"
#include "protocol/base/crypto.h"
#include "protocol/base/words.h"
#include "server/runtime/process/log_area.h"

namespace leveret::server {
namespace {

std::string with_parameters(const std::string& address, const Query& parameters) {
  if (parameters.empty()) return address;
  return address + (address.find('?') == std::string::npos ? "?" : "&") + encode_query(parameters);
}

// Some providers repeat the token that they refuse.
std::string describe_provider_error(const JsonFields& answer, const Query& form) {
  constexpr std::size_t kShownMax = 300;
  std::string text = answer.text_or("error");
  if (answer.has("error_description")) text += ": " + answer.text_or("error_description");
  for (const char* key : {"code", "code_verifier", "refresh_token", "client_secret"}) {
    if (const std::string secret = value_or(form, key); !secret.empty())
      boost::replace_all(text, secret, "(hidden)");
  }
  return text.substr(0, kShownMax);
}

}  // namespace

SignOn::SignOn(config::SignOnSettings settings, std::shared_ptr<const OutboundClient> http,
               const Clock& clock)
    : settings_(std::move(settings)),
      http_(std::move(http)),
      document_(settings_.discovery_url, clock) {}

std::string SignOn::endpoint(const std::string& configured, const char* name) {
  if (!configured.empty() || settings_.discovery_url.empty()) return configured;
  const ProviderDocument::Fields document = document_.get(*http_);
  const std::string address(document->get(name).string().value_or(""));
  const std::optional<Url> url = parse_url(address);
  if (!address.empty() && (!url || url->scheme != "https" || url->host.empty()))
    throw std::runtime_error(fmt::format("the provider's {} is not an https address", name));
  return address;
}

std::string SignOn::discovered_issuer() {
  try {
    return std::string(document_.get(*http_)->get("issuer").string().value_or(""));
  } catch (const std::runtime_error&) {
    return "";
  }
}

bool SignOn::returns_after_logout() const {
  return settings_.authorization_url.empty() || settings_.token_url.empty() ||
         !settings_.logout_url.empty() || settings_.uses_rabbitmq_redirect;
}

std::string SignOn::authorization_address(std::string_view verifier) {
  const std::string address = endpoint(settings_.authorization_url, "authorization_endpoint");
  if (address.empty()) throw std::runtime_error("the provider names no authorization_endpoint");
  Query parameters(settings_.authorization_params.begin(), settings_.authorization_params.end());
  if (!parameters.contains("scope")) parameters.emplace("scope", settings_.scopes);
  parameters.insert({{"response_type", "code"},
                     {"client_id", settings_.client_id},
                     {"code_challenge_method", "S256"},
                     {"code_challenge", encode_base64url(sha256(verifier))}});
  return with_parameters(address, parameters);
}

std::string SignOn::logout_address(const std::string& id_token) {
  if (!settings_.logs_out) return "";
  try {
    const std::string address = endpoint(settings_.logout_url, "end_session_endpoint");
    Query parameters;
    if (!settings_.client_id.empty()) parameters.emplace("client_id", settings_.client_id);
    if (!id_token.empty()) parameters.emplace("id_token_hint", id_token);
    return address.empty() ? "" : with_parameters(address, parameters);
  } catch (const std::runtime_error& error) {
    log_of(LogArea::kAuth).warn("the session at the provider stays open: {}", error.what());
    return "";
  }
}

OutboundRequest SignOn::token_request(Query form, const std::string& origin) {
  const std::optional<Url> url = parse_url(endpoint(settings_.token_url, "token_endpoint"));
  if (!url) throw std::runtime_error("the provider names no token_endpoint");
  OutboundRequest request{.url = *url, .timeout = std::chrono::seconds(5), .body_max = 1U << 20};
  const ProviderDocument::Fields document =
      settings_.token_url.empty() ? document_.last() : nullptr;
  const std::vector<std::string> methods =
      document ? document->words("token_endpoint_auth_methods_supported")
               : std::vector<std::string>();
  form.insert(settings_.token_params.begin(), settings_.token_params.end());
  form.emplace("client_id", settings_.client_id);
  if (settings_.client_secret.empty()) {
    // RabbitMQ is registered at Microsoft Entra as a single-page application, whose requests must
    // have this header. Other providers may refuse it.
    if (settings_.uses_rabbitmq_redirect && document && document->has("cloud_instance_name"))
      request.origin = origin;
  } else if (has_word(methods, "client_secret_basic") && !has_word(methods, "client_secret_post")) {
    request.url.user = percent_encode(settings_.client_id);
    request.url.password = percent_encode(settings_.client_secret);
  } else {
    form.emplace("client_secret", settings_.client_secret);
  }
  request.form = std::move(form);
  return request;
}

SignOn::Grant SignOn::request_token(const Query& form, const std::string& origin) {
  std::string asked = "the provider";
  try {
    const WaitLimit::Place place(requests_);
    const OutboundRequest request = token_request(form, origin);
    asked = request.url.shown();
    const OutboundResponse response = http_->fetch(request);
    if (response.status >= 500 || response.status == 429)
      throw std::runtime_error("status " + std::to_string(response.status));
    const JsonFields answer = JsonFields::parse(response.body);
    if (answer.has("error"))
      return {.error = asked + " refuses: " + describe_provider_error(answer, *request.form)};
    return {answer.text("access_token"), answer.text_or("refresh_token"),
            answer.text_or("id_token")};
  } catch (const std::exception& error) {
    return {.error = fmt::format("no token from {}: {}", asked, error.what()),
            .is_unanswered = true};
  }
}

SignOn::Grant SignOn::redeem(const Query& form) {
  Query grant{{"grant_type", "authorization_code"}};
  for (const char* key : {"code", "code_verifier", "redirect_uri"})
    grant.emplace(key, value_or(form, key));
  const std::optional<Url> page = parse_url(value_or(form, "redirect_uri"));
  return request_token(grant, page ? page->scheme + "://" + page->authority() : "");
}

SignOn::Grant SignOn::renew(const std::string& refresh_token, const std::string& origin) {
  return request_token({{"grant_type", "refresh_token"}, {"refresh_token", refresh_token}}, origin);
}

}  // namespace leveret::server
