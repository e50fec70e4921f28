#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "config/access_settings.h"
#include "config/rabbitmq/rabbitmq_conf.h"
#include "config/rabbitmq/rabbitmq_conf_ldap.h"
#include "config/rabbitmq/rabbitmq_conf_settings.h"
#include "protocol/base/url.h"
#include "protocol/base/words.h"

// The keys of rabbitmq.conf that say who may log in, and how.

namespace leveret::config {

namespace {

std::string backend_name(std::string_view module) {
  constexpr std::string_view kPrefix = "rabbit_auth_backend_";
  if (module.starts_with(kPrefix)) module.remove_prefix(kPrefix.size());
  return module == "oauth" ? "oauth2" : std::string(module);
}

// One entry of auth_backends, by the names in auth.backends.
struct BackendEntry {
  std::string authn, authz;
  bool is_cached = false;

  bool is_supported() const {
    return has_word(kAuthBackends, authn) &&
           (authz == authn || (authn == "ldap" && authz == "internal"));
  }
};

// `key` names a back end. `key`.authn and `key`.authz name one for each of the two steps.
BackendEntry read_steps(ConfSettings& conf, const std::string& key) {
  const ConfSetting* both = conf.take(key);
  const ConfSetting* authn = conf.take(key + ".authn");
  const ConfSetting* authz = conf.take(key + ".authz");
  if (both != nullptr && authn != nullptr &&
      backend_name(both->value) != backend_name(authn->value))
    return {};
  if (authn == nullptr) authn = both;
  if (authn == nullptr) return {};
  return {backend_name(authn->value), backend_name((authz != nullptr ? authz : authn)->value)};
}

BackendEntry read_backend_entry(ConfSettings& conf, const std::string& key) {
  const std::string cached_key = "auth_cache.cached_backend";
  BackendEntry entry = read_steps(conf, key);
  if (entry.authn != "cache" && entry.authz != "cache") return entry;
  const BackendEntry cached = conf.peek(cached_key) != nullptr
                                  ? read_steps(conf, cached_key)
                                  : BackendEntry{"internal", "internal"};
  // Earlier releases have ignored this form, and an upgrade must not turn it on.
  if (conf.peek(cached_key + ".") != nullptr && cached.authn != "ldap") return {};
  return {entry.authn == "cache" ? cached.authn : entry.authn,
          entry.authz == "cache" ? cached.authz : entry.authz, /*is_cached=*/true};
}

struct BackendList {
  std::vector<std::string> names;
  LdapEntry ldap;
  bool ends_with_ldap = false;  // which follows another back end

  void remove_ldap() {
    std::erase(names, "ldap");
    ldap = {};
    ends_with_ldap = false;
  }
};

BackendList read_backends(ConfSettings& conf, const std::string& prefix) {
  BackendList list;
  ConfSettings::List unsupported;
  constexpr const char* kSupported =
      "Leveret supports internal, oauth2, http, ldap and cache, each for both authentication and "
      "authorization, and ldap with internal authorization";
  const auto refuse = [&conf](const ConfSetting& setting) {
    conf.fail(setting, std::string("cannot be honoured: ") + kSupported +
                           ". Without this entry, other users could log in. Replace or remove it.");
  };
  for (const ConfSetting* setting : conf.take_numbered(prefix)) {
    const auto [number, step] = split_at(std::string_view(setting->key).substr(prefix.size()), '.');
    const std::string key = prefix + std::string(number);
    if (!step.empty() && step != "authn" && step != "authz") refuse(*setting);
    if (step == "authz" && !conf.take(key + ".authn") && !conf.take(key)) refuse(*setting);
    const BackendEntry entry = read_backend_entry(conf, key);
    const bool is_ldap = entry.authn == "ldap";
    const LdapEntry ldap{setting, entry.authz == "internal", entry.is_cached};
    const bool is_second_ldap = is_ldap && list.ldap.setting != nullptr &&
                                list.ldap.internal_permissions != ldap.internal_permissions;
    if (!entry.is_supported() || is_second_ldap || (is_ldap && !unsupported.empty())) {
      unsupported.push_back(setting);
      continue;
    }
    if (!unsupported.empty()) refuse(*unsupported.front());
    if (!is_ldap) list.ends_with_ldap = false;
    if (has_word(list.names, entry.authn)) continue;
    if (is_ldap) list.ldap = ldap;
    list.ends_with_ldap = is_ldap && !list.names.empty();
    list.names.push_back(entry.authn);
  }
  // A back end at the end of the list only admits further users, so leaving it out is safe.
  for (const ConfSetting* setting : unsupported) {
    if (list.names.empty()) refuse(*setting);
    conf.note(*setting, std::string("has no effect, and its users cannot log in: ") + kSupported);
  }
  return list;
}

// The management API may have a list of its own, which has to admit the same users.
void check_http_backends(ConfSettings& conf, const BackendList& amqp, bool ignores_last_ldap) {
  const ConfSetting* first = conf.peek("http_dispatch.auth_backends.");
  if (first == nullptr) return;
  BackendList http = read_backends(conf, "http_dispatch.auth_backends.");
  if (ignores_last_ldap && http.ends_with_ldap) http.remove_ldap();
  if (http.names == amqp.names && http.ldap.internal_permissions == amqp.ldap.internal_permissions)
    return;
  conf.fail(*first,
            "cannot be honoured: the management API uses the same back ends as AMQP. Remove the "
            "key, or make the list equal to auth_backends.");
}

// Adds the section for LDAP to *auth, or leaves it pending. Removes from *list what does not run.
void convert_directory(ConfSettings& conf, BackendList* list, YamlNode* auth, RabbitmqConf* out) {
  const ConfSetting* enabled =
      list->ldap.setting != nullptr ? conf.take("auth_ldap.enabled") : nullptr;
  if (enabled != nullptr && !conf.boolean(*enabled)) {
    list->remove_ldap();
    if (list->names.empty()) conf.fail(*enabled, "leaves no way to log in. List another back end.");
    conf.take_all("auth_ldap.");
  }
  if (list->ldap.setting == nullptr) {
    for (const ConfSetting* unused : conf.rest()) {
      if (!unused->key.starts_with("auth_ldap.") &&
          !(unused->key.starts_with("http_dispatch.") && backend_name(unused->value) == "ldap"))
        continue;
      conf.note(*conf.take(unused->key), "has no effect, because auth_backends does not list ldap");
    }
    return check_http_backends(conf, *list, /*ignores_last_ldap=*/true);
  }
  if (!list->ends_with_ldap || enabled != nullptr) {
    check_http_backends(conf, *list, /*ignores_last_ldap=*/false);
    return conf_set(auth, "ldap", convert_ldap(conf, list->ldap, &out->ldap));
  }
  out->ldap.is_pending = true;
  try {
    out->pending_ldap = convert_ldap(conf, list->ldap, &out->ldap);
    check_http_backends(conf, *list, /*ignores_last_ldap=*/false);
  } catch (const ConfigError& error) {
    out->ldap.error = error.what();
  }
  list->remove_ldap();
  check_http_backends(conf, *list, /*ignores_last_ldap=*/true);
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

// Only RabbitMQ's examples have these keys.
void convert_oauth_proxy(ConfSettings& conf, bool has_auth_service, YamlNode* auth) {
  const std::string prefix = "auth_oauth2.proxy.";
  const ConfSetting* host = conf.take(prefix + "host");
  if (host == nullptr) return;
  if (has_auth_service)
    conf.fail(*host, "cannot be honoured: the auth service would use the proxy too. Use YAML.");
  const auto value = [&](const char* key) {
    const ConfSetting* setting = conf.take(prefix + key);
    return setting == nullptr ? "" : percent_encode(setting->value);
  };
  const std::string login = value("username") + ":" + value("password");
  const std::string port = value("port");
  conf_set(auth, "proxy",
           conf_scalar("http://" + (login == ":" ? "" : login + "@") + host->value +
                           (port.empty() ? "" : ":" + port),
                       host->value_place));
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

void convert_auth(ConfSettings& conf, RabbitmqConf* out) {
  const ConfSetting* first = conf.peek("auth_backends.");
  BackendList list =
      first != nullptr ? read_backends(conf, "auth_backends.") : BackendList{{"internal"}, {}};
  YamlNode auth;
  convert_directory(conf, &list, &auth, out);
  const std::vector<std::string>& backends = list.names;
  for (const std::string& name : backends) conf_append(&auth, "backends", conf_scalar(name, {}));
  if (has_word(backends, "oauth2")) convert_oauth_proxy(conf, has_word(backends, "http"), &auth);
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
  conf_set(&out->root, "auth", std::move(auth));
}

}  // namespace leveret::config
