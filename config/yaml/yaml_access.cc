#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdlib>
#include <filesystem>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "config/yaml/yaml_rows.h"
#include "config/yaml/yaml_settings.h"
#include "protocol/base/url.h"
#include "protocol/base/words.h"

// The sections `tls` and `auth`.

namespace leveret::config::yaml_keys {
namespace {

std::vector<std::string> read_paths(const YamlValue& value) {
  if (value.node().kind != YamlNode::Kind::kSequence) return {path_from_config(value)};
  std::vector<std::string> paths;
  for (const YamlValue& item : value.items()) paths.push_back(path_from_config(item));
  return paths;
}

std::string text_or(const std::optional<YamlValue>& value, const std::string& otherwise = "") {
  return value ? value->text() : otherwise;
}

TlsSettings::Certificate read_certificate(const YamlFields& fields) {
  return {path_from_config(fields.require("certificate")), path_from_config(fields.require("key")),
          text_or(fields.find("key_password"))};
}

std::string read_http_url(const YamlValue& value) {
  const std::optional<Url> url = parse_url(value.text());
  if (!url || (url->scheme != "http" && url->scheme != "https") || url->host.empty()) {
    value.fail("is not a URL; expected http://HOST/PATH or https://HOST/PATH");
  }
  return value.text();
}

// Returns the hosts, separated by commas.
std::string read_no_proxy(const std::optional<YamlValue>& value) {
  if (!value) {
    const char* hosts = std::getenv("no_proxy");
    if (hosts == nullptr) hosts = std::getenv("NO_PROXY");
    // The environment may exempt hosts, but may not turn off the proxy that the file asks for.
    return hosts == nullptr || std::string_view(hosts) == "*" ? "" : hosts;
  }
  if (value->node().kind == YamlNode::Kind::kNull) return "";
  std::string hosts;
  for (const std::string& entry : value->names()) {
    for (const std::string& host : split_words(entry, ", ")) {
      // libcurl would never match these, and the proxy would get the passwords.
      if (std::count(host.begin(), host.end(), ':') == 1 || host.find("://") != std::string::npos ||
          host.find_first_of("*[") != std::string::npos)
        value->fail("expects host names, domains or addresses, without scheme, port or wildcard");
      hosts += (hosts.empty() ? "" : ",") + host;
    }
  }
  return hosts;
}

// An empty text means no proxy, so that a file can say ${HTTPS_PROXY:-}. The error does not repeat
// the value, which may contain a password.
std::string read_proxy_url(const YamlValue& value) {
  if (value.node().kind == YamlNode::Kind::kNull || value.text().empty()) return "";
  const std::optional<Url> url = parse_url(value.text());
  if (!url || (url->scheme != "http" && url->scheme != "https") || url->host.empty() ||
      url->path.size() > 1 || !url->query.empty()) {
    value.fail("is not the URL of a proxy; expected http://HOST:PORT or https://HOST:PORT");
  }
  return value.text();
}

std::string read_https_url(const YamlValue& value) {
  if (!read_http_url(value).starts_with("https:"))
    value.fail("does not authenticate the server; expected https");
  return value.text();
}

constexpr std::string_view kClientCertificates[] = {"none", "optional", "required"};
constexpr std::string_view kLoginSources[] = {"subject", "common_name", "dns", "email", "uri"};
constexpr std::string_view kTlsVersions[] = {"1.2", "1.3"};
constexpr std::string_view kHttpMethods[] = {"get", "post"};
constexpr std::string_view kPasswordHashings[] = {"pbkdf2", "sha256", "sha512"};

constexpr YamlKey kCertificateKeys[] = {
    {"certificate", kText | kRequired},
    {"key", kText | kRequired},
    {"key_password", kText},
};
constexpr YamlMapping kCertificate{"tls", kCertificateKeys};

constexpr YamlKey kTlsKeys[] = {
    {"certificate", kText | kRequired},
    {"key", kText | kRequired},
    {"key_password", kText},
    {"more_certificates", kList, &kCertificate},
    key<&TlsSettings::ca_file, path_from_config>("ca"),
    key<&TlsSettings::crl_files, read_paths>("crl", kText | kList),
    choice<&TlsSettings::client_certificates>("client_certificates", kClientCertificates),
    choice<&TlsSettings::login_from>("login_from", kLoginSources),
    choice<&TlsSettings::only_1_3>("min_version", kTlsVersions),
    {"max_version", 0, nullptr, kTlsVersions},
    count<&TlsSettings::verify_depth>("verify_depth", 0, 255),
    key<&TlsSettings::ciphers, &YamlValue::text>("ciphers"),
    key<&TlsSettings::cipher_suites, &YamlValue::text>("cipher_suites"),
    flag<&TlsSettings::kernel>("kernel"),
};

constexpr YamlKey kHttpAuthKeys[] = {
    key<&HttpAuthSettings::user_url, read_http_url>("user_path", kText | kRequired),
    key<&HttpAuthSettings::vhost_url, read_http_url>("vhost_path", kText | kRequired),
    key<&HttpAuthSettings::resource_url, read_http_url>("resource_path", kText | kRequired),
    key<&HttpAuthSettings::topic_url, read_http_url>("topic_path"),
    choice<&HttpAuthSettings::post>("method", kHttpMethods),
    key<&HttpAuthSettings::ca_file, path_from_config>("ca"),
    duration<&HttpAuthSettings::timeout_ms, 1>("timeout", 0, 60'000),
};

std::map<std::string, std::string> read_endpoint_params(const YamlValue& value) {
  std::map<std::string, std::string> params;
  for (const auto& [name, item] : value.entries()) {
    if (has_word(SignOnSettings::kOwnParams, name))
      item.fail("is set by the broker; expected another parameter");
    params[name] = item.text();
  }
  return params;
}

bool read_redirect_path(const YamlValue& value) {
  if (!has_word(SignOnSettings::kRedirectPaths, value.text()))
    value.fail_expected("/ or " + std::string(SignOnSettings::kRedirectPaths.back()));
  return value.text() != "/";
}

constexpr YamlKey kSignOnKeys[] = {
    key<&SignOnSettings::client_id, &YamlValue::text>("client_id"),
    key<&SignOnSettings::client_secret, &YamlValue::text>("client_secret"),
    key<&SignOnSettings::scopes, &YamlValue::text>("scopes"),
    key<&SignOnSettings::uses_rabbitmq_redirect, read_redirect_path>("redirect_path"),
    key<&SignOnSettings::discovery_url, read_https_url>("discovery_url"),
    key<&SignOnSettings::authorization_url, read_https_url>("authorization_url"),
    key<&SignOnSettings::token_url, read_https_url>("token_url"),
    {"logout_url", kText},
    key<&SignOnSettings::portal_url, read_http_url>("portal_url"),
    key<&SignOnSettings::authorization_params, read_endpoint_params>("authorization_params",
                                                                     kAnyMapping),
    key<&SignOnSettings::token_params, read_endpoint_params>("token_params", kAnyMapping),
};
constexpr YamlMapping kSignOn{"auth.oauth2", kSignOnKeys};

SignOnSettings read_sign_on(const YamlValue& value, const std::string& discovery_url) {
  const YamlFields fields(value, kSignOn);
  SignOnSettings result;
  fields.read_into(&result);
  if (const auto logout = fields.find("logout_url")) {
    result.logs_out = !logout->is_off();
    if (result.logs_out) result.logout_url = read_http_url(*logout);
  }
  if (!result.portal_url.empty()) return result;
  fields.require("client_id");
  if (result.discovery_url.empty()) result.discovery_url = discovery_url;
  if (result.discovery_url.empty() &&
      (result.authorization_url.empty() || result.token_url.empty())) {
    value.fail(
        "cannot find the provider; expected an issuer with an https address, or authorization_url "
        "and token_url");
  }
  return result;
}

constexpr YamlKey kOAuthKeys[] = {
    key<&OAuthSettings::resource_server_id, &YamlValue::name>("resource_server_id"),
    key<&OAuthSettings::issuer, &YamlValue::text>("issuer"),
    key<&OAuthSettings::discovery_url, read_https_url>("discovery_url"),
    key<&OAuthSettings::jwks_url, read_https_url>("jwks_url"),
    {"key_files", kText | kList},
    key<&OAuthSettings::ca_file, path_from_config>("ca"),
    key<&OAuthSettings::algorithms, &YamlValue::names>("algorithms", kText | kList),
    {"scope_prefix", kText},
    key<&OAuthSettings::additional_scopes_key, &YamlValue::text>("additional_scopes_key"),
    key<&OAuthSettings::preferred_username_claims, &YamlValue::names>("preferred_username_claims",
                                                                      kText | kList),
    {"scope_aliases", kAnyMapping},
    flag<&OAuthSettings::verify_aud>("verify_aud"),
    flag<&OAuthSettings::require_exp>("require_exp"),
    {"sign_on", 0, &kSignOn},
};
constexpr YamlMapping kOAuth{"auth.oauth2", kOAuthKeys};

OAuthSettings read_oauth(const YamlValue& value) {
  const YamlFields fields(value, kOAuth);
  OAuthSettings result;
  fields.read_into(&result);
  if (result.discovery_url.empty() && result.issuer.starts_with("https:"))
    result.discovery_url = discovery_url_of(result.issuer);
  if (const auto sign_on = fields.find("sign_on"))
    result.sign_on = read_sign_on(*sign_on, result.discovery_url);
  if (result.resource_server_id.empty() && result.sign_on)
    result.resource_server_id = result.sign_on->client_id;
  if (result.resource_server_id.empty()) fields.require("resource_server_id");
  if (const auto files = fields.find("key_files")) {
    for (const YamlValue& file : files->items()) result.key_files.push_back(path_from_config(file));
  }
  if (result.discovers_keys()) {
    if (result.issuer.empty()) value.fail("has no keys; expected jwks_url, key_files or issuer");
    read_https_url(fields.require("issuer"));
  }
  if (const auto algorithms = fields.find("algorithms")) {
    constexpr auto kKnown = std::to_array<std::string_view>(
        {"RS256", "RS384", "RS512", "PS256", "PS384", "PS512", "ES256", "ES384", "ES512", "HS256",
         "HS384", "HS512", "EdDSA"});
    for (const std::string& name : result.algorithms) {
      if (std::find(kKnown.begin(), kKnown.end(), name) == kKnown.end())
        algorithms->fail("has the unknown name '" + name +
                         "'; expected names such as RS256 or EdDSA");
    }
  }
  result.scope_prefix = text_or(fields.find("scope_prefix"), result.resource_server_id + ".");
  if (const auto aliases = fields.find("scope_aliases")) {
    for (const auto& [alias, scopes] : aliases->entries())
      result.scope_aliases[alias] = scopes.names();
  }
  return result;
}

// The positions in `names` of the items of a list, or of a single name.
std::vector<std::size_t> read_choices(const YamlValue& value,
                                      std::span<const std::string_view> names) {
  const bool single = value.node().kind == YamlNode::Kind::kScalar;
  std::vector<std::size_t> result;
  for (const YamlValue& item : single ? std::vector{value} : value.items()) {
    const std::size_t position = item.choice(names);
    if (std::find(result.begin(), result.end(), position) != result.end())
      item.fail("appears twice; expected each name once");
    result.push_back(position);
  }
  if (result.empty()) value.fail("is empty, so nobody could log in; expected at least one name");
  return result;
}

void read_backend_list(const YamlValue& value, AuthSettings* auth) {
  const std::vector<std::size_t> listed = read_choices(value, kAuthBackends);
  const std::array has_section{true, auth->oauth2.has_value(), auth->http.has_value(),
                               auth->ldap.has_value()};
  for (std::size_t i = 1; i < has_section.size(); ++i) {
    const bool is_listed = std::find(listed.begin(), listed.end(), i) != listed.end();
    if (is_listed == has_section[i]) continue;
    const std::string name(kAuthBackends[i]);
    std::string problem = (is_listed ? "lists " : "does not list ") + name;
    problem += is_listed ? ", which is not configured; expected a section auth."
                         : "; expected it in the list, or no section auth.";
    value.fail(problem + name);
  }
  auth->methods.backends.clear();
  for (const std::size_t i : listed) auth->methods.backends.push_back(static_cast<AuthBackend>(i));
}

constexpr YamlKey kAuthKeys[] = {
    {"backends", kList, nullptr, kAuthBackends},
    {"mechanisms", kList, nullptr, kAuthMechanisms},
    {"password_hashing", 0, nullptr, kPasswordHashings},
    key<&AuthSettings::http, read_section<HttpAuthSettings>>("http", 0, &kHttpAuth),
    key<&AuthSettings::oauth2, read_oauth>("oauth2", 0, &kOAuth),
    key<&AuthSettings::ldap, read_ldap>("ldap", 0, &kLdap),
    {"proxy", kText},
    {"no_proxy", kText | kList},
};

}  // namespace

constinit const YamlMapping kTls{"tls", kTlsKeys};
constinit const YamlMapping kHttpAuth{"auth.http", kHttpAuthKeys};
constinit const YamlMapping kAuth{"auth", kAuthKeys};

std::string path_from_config(const std::optional<YamlValue>& value) {
  return value ? std::filesystem::path(value->file()).parent_path() / value->path() : "";
}

TlsSettings read_tls(const YamlValue& value) {
  const YamlFields fields(value, kTls);
  TlsSettings result;
  result.certificates.push_back(read_certificate(fields));
  if (const auto more = fields.find("more_certificates")) {
    for (const YamlValue& item : more->items()) {
      result.certificates.push_back(read_certificate(YamlFields(item, kCertificate)));
    }
  }
  fields.read_into(&result);
  if (result.client_certificates != TlsSettings::Clients::kNone && result.ca_file.empty())
    fields.require("client_certificates")
        .fail("cannot be checked; expected `ca` with the authorities that sign them");
  if (!result.crl_files.empty() && result.client_certificates == TlsSettings::Clients::kNone)
    fields.require("crl").fail("would refuse nobody; expected `client_certificates` too");
  if (const auto version = fields.find("max_version")) {
    result.only_1_2 = version->choice(kTlsVersions) == 0;
    if (result.only_1_2 && result.only_1_3) version->fail("is below min_version; expected 1.3");
  }
  return result;
}

AuthSettings read_auth(const YamlValue& value) {
  const YamlFields fields(value, kAuth);
  AuthSettings result;
  if (const auto hashing = fields.find("password_hashing")) {
    constexpr std::array kAlgorithms = {kPbkdf2, kSaltedSha256, kSaltedSha512};
    result.password_hashing = kAlgorithms[hashing->choice(kPasswordHashings)];
  }
  fields.read_into(&result);
  if (const auto proxy = fields.find("proxy")) {
    const std::string url = read_proxy_url(*proxy);
    if (result.http) result.http->proxy_url = url;
    if (result.oauth2) result.oauth2->proxy_url = url;
  }
  const std::string no_proxy = read_no_proxy(fields.find("no_proxy"));
  if (result.http) result.http->no_proxy = no_proxy;
  if (result.oauth2) result.oauth2->no_proxy = no_proxy;
  if (result.ldap) result.methods.backends.push_back(AuthBackend::kLdap);
  if (const auto backends = fields.find("backends")) read_backend_list(*backends, &result);
  if (const auto mechanisms = fields.find("mechanisms")) {
    result.methods.mechanisms.clear();
    for (const std::size_t i : read_choices(*mechanisms, kAuthMechanisms))
      result.methods.mechanisms.push_back(kAuthMechanisms[i]);
    if (result.methods.mechanisms == std::vector<std::string_view>{"ANONYMOUS"})
      mechanisms->fail("admits no AMQP 0-9-1 client; expected PLAIN, AMQPLAIN or EXTERNAL too");
  }
  return result;
}

}  // namespace leveret::config::yaml_keys
