#include <string>
#include <string_view>

#include "config/access_settings.h"
#include "config/rabbitmq/rabbitmq_conf_settings.h"
#include "protocol/base/url.h"
#include "protocol/base/words.h"

// The keys of rabbitmq.conf for OpenID discovery and single sign-on. Earlier releases have ignored
// most of them, so a value that cannot be used gets a note, and never stops the start.

namespace leveret::config {
namespace {

// Null if the key is not set, or if its value is not an address of that kind.
const ConfSetting* take_address(ConfSettings& conf, std::string_view key, bool needs_https = true) {
  const ConfSetting* setting = conf.take(key);
  if (setting == nullptr) return nullptr;
  const std::optional<Url> url = parse_url(setting->value);
  if (url && !url->host.empty() &&
      (url->scheme == "https" || (!needs_https && url->scheme == "http")))
    return setting;
  conf.note(*setting, needs_https ? "has no effect, because it is not an https address"
                                  : "has no effect, because it is not an http or https address");
  return nullptr;
}

// Returns whether the issuer has an OpenID configuration that the broker can trust.
bool convert_discovery(ConfSettings& conf, YamlNode* oauth) {
  const std::string prefix = "auth_oauth2.discovery_endpoint_params.";
  const ConfSetting* issuer = conf.take("auth_oauth2.issuer");
  if (issuer == nullptr || !issuer->value.starts_with("https:")) return false;
  const ConfSetting* path = conf.take("auth_oauth2.discovery_endpoint_path");
  Query params;
  for (const ConfSetting* param : conf.take_all(prefix))
    params.emplace(param->key.substr(prefix.size()), param->value);
  if (path == nullptr && params.empty()) return true;
  YamlNode url = conf_scalar(*issuer);
  url.text = path != nullptr ? discovery_url_of(issuer->value, path->value)
                             : discovery_url_of(issuer->value);
  if (!params.empty()) url.text += "?" + encode_query(params);
  conf_set(oauth, "discovery_url", std::move(url));
  return true;
}

void convert_endpoint_params(ConfSettings& conf, const std::string& endpoint, YamlNode* sign_on) {
  const std::string prefix = "management.oauth_" + endpoint + "_endpoint_params.";
  for (const ConfSetting* param : conf.take_all(prefix)) {
    const std::string name = param->key.substr(prefix.size());
    if (has_word(SignOnSettings::kOwnParams, name)) {
      conf.note(*param, "has no effect, because the broker sets this parameter");
      continue;
    }
    YamlNode& params = conf_child(sign_on, endpoint + "_params", param->key_place);
    conf_child(&params, name, param->key_place) = conf_scalar(*param);
  }
}

// Returns whether the OpenID configuration can be found.
bool convert_provider(ConfSettings& conf, bool issuer_has_discovery, YamlNode* sign_on) {
  if (const ConfSetting* document = take_address(conf, "management.oauth_metadata_url")) {
    conf.take("management.oauth_provider_url");
    conf_copy(sign_on, "discovery_url", document);
    return true;
  }
  // RabbitMQ gives this address to the browser, so the broker may be unable to reach it.
  if (issuer_has_discovery) {
    const ConfSetting* provider = conf.take("management.oauth_provider_url");
    if (provider != nullptr && discovery_url_of(provider->value) !=
                                   discovery_url_of(conf.take("auth_oauth2.issuer")->value)) {
      conf.note(*provider,
                "has no effect: the endpoints come from auth_oauth2.issuer. If browsers need "
                "another address, set auth_oauth2.authorization_endpoint");
    }
    return true;
  }
  const ConfSetting* provider = take_address(conf, "management.oauth_provider_url");
  if (provider == nullptr) return false;
  conf_set(sign_on, "discovery_url",
           conf_scalar(discovery_url_of(provider->value), provider->value_place));
  return true;
}

// With both endpoints, release 0.4.0 has offered sign-on, so the provider knows its redirect path.
void convert_redirect(ConfSettings& conf, const ConfSetting& enabled, bool has_endpoints,
                      YamlNode* sign_on) {
  const std::string rabbitmq_path(SignOnSettings::kRedirectPaths.back());
  if (const ConfSetting* path = conf.take("management.oauth_redirect_path")) {
    conf_copy(sign_on, "redirect_path", path);
  } else if (has_endpoints) {
    conf.note(enabled,
              "uses the address of the management UI as the redirect URI, because both endpoints "
              "are set. To choose, set management.oauth_redirect_path to / or to " +
                  rabbitmq_path);
  } else {
    conf_set(sign_on, "redirect_path", conf_scalar(rabbitmq_path, enabled.key_place));
  }
  if (!has_endpoints) conf_set(sign_on, "scopes", conf_scalar("openid profile", enabled.key_place));
}

}  // namespace

void convert_sign_on(ConfSettings& conf, YamlNode* oauth) {
  const bool issuer_has_discovery = convert_discovery(conf, oauth);
  const ConfSetting* enabled = conf.take("management.oauth_enabled");
  const ConfSetting* client = conf.take("management.oauth_client_id");
  const ConfSetting* secret = conf.take("management.oauth_client_secret");
  const ConfSetting* scopes = conf.take("management.oauth_scopes");
  const ConfSetting* authorization = take_address(conf, "auth_oauth2.authorization_endpoint");
  const ConfSetting* token = take_address(conf, "auth_oauth2.token_endpoint");
  const ConfSetting* logout =
      take_address(conf, "auth_oauth2.end_session_endpoint", /*needs_https=*/false);
  if (enabled == nullptr || !conf.boolean(*enabled)) return;
  YamlNode sign_on;
  sign_on.place = enabled->key_place;
  conf_copy(&sign_on, "logout_url", logout);
  const bool has_endpoints = client != nullptr && authorization != nullptr && token != nullptr;
  const ConfSetting* type = conf.take("management.oauth_initiated_logon_type");
  if (type != nullptr && type->value == "idp_initiated" && !has_endpoints) {
    const ConfSetting* portal =
        take_address(conf, "management.oauth_provider_url", /*needs_https=*/false);
    if (portal == nullptr)
      return conf.note(*type, "has no effect without management.oauth_provider_url");
    conf_copy(&sign_on, "portal_url", portal);
    return conf_set(oauth, "sign_on", std::move(sign_on));
  }
  const bool has_discovery = convert_provider(conf, issuer_has_discovery, &sign_on);
  if (client == nullptr || (!has_discovery && !has_endpoints)) {
    return conf.note(*enabled,
                     "has no effect: single sign-on also needs management.oauth_client_id, and an "
                     "https address in auth_oauth2.issuer");
  }
  if (const ConfSetting* response = conf.take("management.oauth_response_type");
      response != nullptr && response->value != "code")
    conf.note(*response, "has no effect: Leveret uses the authorization code flow");
  convert_redirect(conf, *enabled, has_endpoints, &sign_on);
  conf_copy(&sign_on, "authorization_url", authorization);
  conf_copy(&sign_on, "token_url", token);
  conf_copy(&sign_on, "client_id", client);
  conf_copy(&sign_on, "client_secret", secret);
  conf_copy(&sign_on, "scopes", scopes);
  convert_endpoint_params(conf, "authorization", &sign_on);
  convert_endpoint_params(conf, "token", &sign_on);
  conf_set(oauth, "sign_on", std::move(sign_on));
}

}  // namespace leveret::config
