#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "config/access_settings.h"
#include "config/rabbitmq/rabbitmq_conf_settings.h"
#include "protocol/base/words.h"

// The keys of rabbitmq.conf that say who may log in, and how.

namespace leveret::config {

namespace {

// The name in auth.backends for a module or its alias. Empty: Leveret has no such back end.
std::string backend_name(ConfSettings& conf, std::string_view value) {
  static constexpr std::string_view kPrefix = "rabbit_auth_backend_";
  const auto without_prefix = [](std::string_view name) {
    return name.starts_with(kPrefix) ? name.substr(kPrefix.size()) : name;
  };
  value = without_prefix(value);
  if (value == "cache") {
    // Here the cache could stand for one back end that authenticates and another that authorizes.
    if (conf.peek("auth_cache.cached_backend.") != nullptr) return "";
    const ConfSetting* cached = conf.take("auth_cache.cached_backend");
    value = cached != nullptr ? without_prefix(cached->value) : "internal";
  }
  if (value == "oauth") value = "oauth2";
  return has_word(kAuthBackends, value) ? std::string(value) : "";
}

// `prefix`.N names a back end. `prefix`.N.authn and .authz name one for each of the two steps.
std::vector<std::string> read_backends(ConfSettings& conf, const std::string& prefix) {
  std::vector<std::string> names;
  ConfSettings::List unsupported;
  constexpr const char* kSupported =
      "Leveret supports internal, oauth2, http and cache, each for both authentication and "
      "authorization";
  const auto refuse = [&conf](const ConfSetting& setting) {
    conf.fail(setting, std::string("cannot be honoured: ") + kSupported +
                           ". Without this entry, other users could log in. Replace or remove it.");
  };
  for (const ConfSetting* setting : conf.take_numbered(prefix)) {
    const auto [number, step] = split_at(std::string_view(setting->key).substr(prefix.size()), '.');
    const std::string entry = prefix + std::string(number);
    std::string name = backend_name(conf, setting->value);
    if (!step.empty() && step != "authn" && step != "authz") refuse(*setting);
    if (step == "authz" && !conf.take(entry + ".authn") && !conf.take(entry)) refuse(*setting);
    for (const char* suffix : {"", ".authn", ".authz"}) {
      const ConfSetting* part = conf.take(entry + suffix);
      if (part != nullptr && backend_name(conf, part->value) != name) name.clear();
    }
    if (name.empty()) {
      unsupported.push_back(setting);
    } else if (!unsupported.empty()) {
      refuse(*unsupported.front());
    } else if (!has_word(names, name)) {
      names.push_back(std::move(name));
    }
  }
  // A back end at the end of the list only admits further users, so leaving it out is safe.
  for (const ConfSetting* setting : unsupported) {
    if (names.empty()) refuse(*setting);
    conf.note(*setting, std::string("has no effect, and its users cannot log in: ") + kSupported);
  }
  return names;
}

void convert_mechanisms(ConfSettings& conf, YamlNode* auth) {
  const ConfSettings::List listed = conf.take_numbered("auth_mechanisms.");
  std::set<std::string> seen;
  for (const ConfSetting* setting : listed) {
    if (!has_word(kAuthMechanisms, setting->value)) {
      conf.note(*setting,
                "has no effect: Leveret supports PLAIN, AMQPLAIN, EXTERNAL and ANONYMOUS");
    } else if (seen.insert(setting->value).second) {
      conf_append(auth, "mechanisms", conf_scalar(*setting));
    }
  }
  if (listed.empty()) {
    // In RabbitMQ a client certificate is a login only if the file lists EXTERNAL.
    for (const char* name : {"PLAIN", "AMQPLAIN", "ANONYMOUS"})
      conf_append(auth, "mechanisms", conf_scalar(name, {}));
  } else if (seen.size() == seen.count("ANONYMOUS")) {
    conf.fail(*listed.front(),
              "leaves no way to log in with AMQP 0-9-1. List PLAIN, AMQPLAIN or EXTERNAL.");
  }
  const ConfSetting* from = conf.peek("ssl_cert_login_from");
  if (from != nullptr && !seen.contains("EXTERNAL"))
    conf.note(*from, "has no effect unless auth_mechanisms lists EXTERNAL");
}

// The TLS options for a server that the broker calls.
void convert_outgoing_tls(ConfSettings& conf, const std::string& prefix, YamlNode* section) {
  conf_copy(section, "ca", conf.take(prefix + "cacertfile"));
  for (const char* key : {"verify", "peer_verification", "hostname_verification"}) {
    const ConfSetting* setting = conf.take(prefix + key);
    if (setting != nullptr && setting->value.ends_with("none"))
      conf.note(*setting, "has no effect: Leveret always verifies the server's certificate");
  }
  // A client always requires the server's certificate.
  conf.take(prefix + "fail_if_no_peer_cert");
  if (const ConfSetting* depth = conf.take(prefix + "depth"))
    conf.note(*depth, "has no effect: any chain that leads to a trusted certificate is accepted");
  if (const ConfSetting* revocation = conf.take(prefix + "crl_check"))
    conf.choice(*revocation, {"false"});
}

void convert_scope_aliases(ConfSettings& conf, YamlNode* oauth) {
  const std::string prefix = "auth_oauth2.scope_aliases.";
  for (const ConfSetting* setting : conf.take_all(prefix)) {
    const auto [first, part] = split_at(std::string_view(setting->key).substr(prefix.size()), '.');
    std::string alias(first);
    if (!part.empty()) {
      const ConfSetting* name = conf.take(prefix + alias + ".alias");
      if (name == nullptr || !conf.take(prefix + alias + ".scope") ||
          (part != "alias" && part != "scope")) {
        conf.fail(*setting, "is incomplete. Set both N.alias and N.scope under " + prefix);
      }
      if (part == "alias") continue;
      alias = name->value;
    }
    YamlNode& scopes = conf_child(&conf_node(oauth, "scope_aliases", setting->key_place), alias,
                                  setting->key_place);
    for (const std::string& scope : split_words(setting->value, " "))
      conf_append(&scopes, "", conf_scalar(scope, setting->value_place));
  }
}

void convert_sign_on(ConfSettings& conf, YamlNode* oauth) {
  const ConfSetting* enabled = conf.take("management.oauth_enabled");
  const ConfSetting* client = conf.take("management.oauth_client_id");
  const ConfSetting* secret = conf.take("management.oauth_client_secret");
  const ConfSetting* scopes = conf.take("management.oauth_scopes");
  const ConfSetting* authorization = conf.take("auth_oauth2.authorization_endpoint");
  const ConfSetting* token = conf.take("auth_oauth2.token_endpoint");
  if (enabled == nullptr || !conf.boolean(*enabled)) return;
  if (client == nullptr || authorization == nullptr || token == nullptr) {
    conf.note(*enabled,
              "has no effect: single sign-on also needs management.oauth_client_id, "
              "auth_oauth2.authorization_endpoint and auth_oauth2.token_endpoint");
    return;
  }
  conf_copy(oauth, "sign_on.authorization_url", authorization);
  conf_copy(oauth, "sign_on.token_url", token);
  conf_copy(oauth, "sign_on.client_id", client);
  conf_copy(oauth, "sign_on.client_secret", secret);
  conf_copy(oauth, "sign_on.scopes", scopes);
}

YamlNode convert_oauth(ConfSettings& conf, const ConfSetting& cause) {
  const std::string prefix = "auth_oauth2.";
  for (const char* several : {"resource_servers.", "oauth_providers."}) {
    if (const ConfSetting* setting = conf.peek(prefix + several)) {
      conf.fail(*setting,
                "cannot be honoured: Leveret supports one resource server and one provider. Use "
                "auth_oauth2.resource_server_id and the keys beside it.");
    }
  }
  if (conf.peek(prefix + "resource_server_id") == nullptr)
    conf.fail(cause,
              "begins a list that turns on OAuth 2 logins. Set auth_oauth2.resource_server_id in "
              "this file; advanced.config cannot configure them.");
  YamlNode oauth;
  oauth.place = conf.peek(prefix)->key_place;
  for (const char* key : {"resource_server_id", "issuer", "scope_prefix", "additional_scopes_key",
                          "verify_aud", "require_exp"}) {
    conf_copy(&oauth, key, conf.take(prefix + key));
  }
  conf_copy(&oauth, "jwks_url", conf.take(prefix + "jwks_url"));
  conf_copy(&oauth, "jwks_url", conf.take(prefix + "jwks_uri"));
  for (const ConfSetting* file : conf.take_all(prefix + "signing_keys."))
    conf_append(&oauth, "key_files", conf_scalar(*file));
  // Every configured key is tried, so none has to be the default.
  conf.take(prefix + "default_key");
  for (const char* list : {"preferred_username_claims", "algorithms"}) {
    for (const ConfSetting* item : conf.take_numbered(prefix + list + "."))
      conf_append(&oauth, list, conf_scalar(*item));
  }
  convert_scope_aliases(conf, &oauth);
  convert_outgoing_tls(conf, prefix + "https.", &oauth);
  convert_sign_on(conf, &oauth);
  return oauth;
}

YamlNode convert_auth_service(ConfSettings& conf, const ConfSetting& cause) {
  const std::string prefix = "auth_http.";
  YamlNode http;
  http.place = cause.key_place;
  for (const char* key : {"user_path", "vhost_path", "resource_path"}) {
    const ConfSetting* path = conf.take(prefix + key);
    if (path == nullptr)
      conf.fail(cause, "turns on the HTTP auth service. Set " + prefix + key + ".");
    conf_copy(&http, key, path);
  }
  if (const ConfSetting* path = conf.take(prefix + "topic_path")) {
    conf_copy(&http, "topic_path", path);
  } else {
    // Without an address every topic would be allowed.
    const std::string address = "http://localhost:8000/auth/topic";
    conf_set(&http, "topic_path", conf_scalar(address, cause.key_place));
    conf.note(*conf.peek(prefix),
              "is set without auth_http.topic_path. As in RabbitMQ, topic permissions are then "
              "checked at " +
                  address);
  }
  conf_set(&http, "method", conf_scalar("get", cause.key_place));
  conf_copy(&http, "method", conf.take(prefix + "http_method"));
  conf_copy(&http, "timeout", conf.take(prefix + "request_timeout"));
  convert_outgoing_tls(conf, prefix + "ssl_options.", &http);
  return http;
}

}  // namespace

void convert_auth(ConfSettings& conf, YamlNode* root) {
  const ConfSetting* first = conf.peek("auth_backends.");
  const std::vector<std::string> backends = first != nullptr ? read_backends(conf, "auth_backends.")
                                                             : std::vector<std::string>{"internal"};
  const ConfSetting* for_http = conf.peek("http_dispatch.auth_backends.");
  if (for_http != nullptr && read_backends(conf, "http_dispatch.auth_backends.") != backends) {
    conf.fail(*for_http,
              "cannot be honoured: the management API uses the same back ends as AMQP. Remove the "
              "key, or make the list equal to auth_backends.");
  }
  YamlNode auth;
  for (const std::string& name : backends) conf_append(&auth, "backends", conf_scalar(name, {}));
  for (const std::string name : {"oauth2", "http"}) {
    if (first != nullptr && has_word(backends, name)) {
      conf_set(&auth, name,
               name == "http" ? convert_auth_service(conf, *first) : convert_oauth(conf, *first));
      continue;
    }
    for (const ConfSetting* unused : conf.take_all("auth_" + name + "."))
      conf.note(*unused, "has no effect, because auth_backends does not list " + name);
  }
  convert_mechanisms(conf, &auth);
  if (const ConfSetting* hashing = conf.take("password_hashing_module")) {
    if (hashing->value == kSaltedSha256 || hashing->value == kSaltedSha512) {
      conf_set(
          &auth, "password_hashing",
          conf_scalar(hashing->value.substr(hashing->value.rfind('_') + 1), hashing->value_place));
    } else {
      conf.note(*hashing, "has no effect: new passwords are hashed with PBKDF2");
    }
  }
  conf_set(root, "auth", std::move(auth));
}

}  // namespace leveret::config
