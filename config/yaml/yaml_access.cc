#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdlib>
#include <filesystem>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "config/yaml/yaml_keys.h"
#include "config/yaml/yaml_settings.h"
#include "protocol/base/url.h"
#include "protocol/base/words.h"

// The sections `tls` and `auth`.

namespace leveret::config {
namespace {

// Resolves a path relative to the configuration file. Returns an empty text if the key is missing.
std::string path_from_config(const std::optional<YamlValue>& value) {
  return value ? std::filesystem::path(value->file()).parent_path() / value->path() : "";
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

HttpAuthSettings read_http_auth(const YamlValue& value) {
  const YamlFields fields(value, yaml_keys::kHttpAuth);
  HttpAuthSettings result;
  result.user_url = read_http_url(fields.require("user_path"));
  result.vhost_url = read_http_url(fields.require("vhost_path"));
  result.resource_url = read_http_url(fields.require("resource_path"));
  if (const auto topic = fields.find("topic_path")) result.topic_url = read_http_url(*topic);
  if (const auto method = fields.find("method"))
    result.post = method->choice(yaml_keys::kHttpMethods) == 1;
  result.ca_file = path_from_config(fields.find("ca"));
  if (const auto timeout = fields.find("timeout"))
    result.timeout_ms = timeout->duration_ms(60'000, /*bare_unit_ms=*/1);
  return result;
}

std::string read_https_url(const YamlValue& value) {
  if (!read_http_url(value).starts_with("https:"))
    value.fail("does not authenticate the server; expected https");
  return value.text();
}

SignOnSettings read_sign_on(const YamlValue& value) {
  const YamlFields fields(value, yaml_keys::kSignOn);
  return {read_https_url(fields.require("authorization_url")),
          read_https_url(fields.require("token_url")), fields.require("client_id").text(),
          text_or(fields.find("client_secret")), text_or(fields.find("scopes"), "openid")};
}

OAuthSettings read_oauth(const YamlValue& value) {
  const YamlFields fields(value, yaml_keys::kOAuth);
  OAuthSettings result;
  result.resource_server_id = fields.require("resource_server_id").name();
  result.issuer = text_or(fields.find("issuer"));
  if (const auto url = fields.find("jwks_url")) result.jwks_url = read_https_url(*url);
  if (const auto files = fields.find("key_files")) {
    for (const YamlValue& file : files->items()) result.key_files.push_back(path_from_config(file));
  }
  if (result.discovers_keys()) {
    if (result.issuer.empty()) value.fail("has no keys; expected jwks_url, key_files or issuer");
    read_https_url(fields.require("issuer"));
  }
  result.ca_file = path_from_config(fields.find("ca"));
  if (const auto algorithms = fields.find("algorithms")) {
    constexpr auto kKnown = std::to_array<std::string_view>(
        {"RS256", "RS384", "RS512", "PS256", "PS384", "PS512", "ES256", "ES384", "ES512", "HS256",
         "HS384", "HS512", "EdDSA"});
    result.algorithms = algorithms->names();
    for (const std::string& name : result.algorithms) {
      if (std::find(kKnown.begin(), kKnown.end(), name) == kKnown.end())
        algorithms->fail("has the unknown name '" + name +
                         "'; expected names such as RS256 or EdDSA");
    }
  }
  result.scope_prefix = text_or(fields.find("scope_prefix"), result.resource_server_id + ".");
  result.additional_scopes_key = text_or(fields.find("additional_scopes_key"));
  if (const auto claims = fields.find("preferred_username_claims"))
    result.preferred_username_claims = claims->names();
  if (const auto aliases = fields.find("scope_aliases")) {
    for (const auto& [alias, scopes] : aliases->entries())
      result.scope_aliases[alias] = scopes.names();
  }
  if (const auto sign_on = fields.find("sign_on")) result.sign_on = read_sign_on(*sign_on);
  result.verify_aud = fields.boolean_or("verify_aud", true);
  result.require_exp = fields.boolean_or("require_exp", false);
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
  const std::array has_section{true, auth->oauth2.has_value(), auth->http.has_value()};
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

}  // namespace

TlsSettings read_tls(const YamlValue& value) {
  const YamlFields fields(value, yaml_keys::kTls);
  TlsSettings result;
  result.certificates.push_back(read_certificate(fields));
  if (const auto more = fields.find("more_certificates")) {
    for (const YamlValue& item : more->items()) {
      result.certificates.push_back(read_certificate(YamlFields(item, yaml_keys::kCertificate)));
    }
  }
  result.ca_file = path_from_config(fields.find("ca"));
  if (const auto clients = fields.find("client_certificates")) {
    result.client_certificates =
        static_cast<TlsSettings::Clients>(clients->choice(yaml_keys::kClientCertificates));
    if (result.client_certificates != TlsSettings::Clients::kNone && result.ca_file.empty()) {
      clients->fail("cannot be checked; expected `ca` with the authorities that sign them");
    }
  }
  if (const auto from = fields.find("login_from")) {
    result.login_from = static_cast<TlsSettings::LoginFrom>(from->choice(yaml_keys::kLoginSources));
  }
  if (const auto version = fields.find("min_version"))
    result.only_1_3 = version->choice(yaml_keys::kTlsVersions) == 1;
  if (const auto version = fields.find("max_version")) {
    result.only_1_2 = version->choice(yaml_keys::kTlsVersions) == 0;
    if (result.only_1_2 && result.only_1_3) version->fail("is below min_version; expected 1.3");
  }
  if (const auto depth = fields.find("verify_depth"))
    result.verify_depth = static_cast<int>(depth->integer(0, 255));
  result.ciphers = text_or(fields.find("ciphers"), result.ciphers);
  result.cipher_suites = text_or(fields.find("cipher_suites"));
  result.kernel = fields.boolean_or("kernel", false);
  return result;
}

AuthSettings read_auth(const YamlValue& value) {
  const YamlFields fields(value, yaml_keys::kAuth);
  AuthSettings result;
  if (const auto hashing = fields.find("password_hashing")) {
    constexpr std::array kAlgorithms = {kPbkdf2, kSaltedSha256, kSaltedSha512};
    result.password_hashing = kAlgorithms[hashing->choice(yaml_keys::kPasswordHashings)];
  }
  if (const auto http = fields.find("http")) result.http = read_http_auth(*http);
  if (const auto oauth = fields.find("oauth2")) result.oauth2 = read_oauth(*oauth);
  if (const auto proxy = fields.find("proxy")) {
    const std::string url = read_proxy_url(*proxy);
    if (result.http) result.http->proxy_url = url;
    if (result.oauth2) result.oauth2->proxy_url = url;
  }
  const std::string no_proxy = read_no_proxy(fields.find("no_proxy"));
  if (result.http) result.http->no_proxy = no_proxy;
  if (result.oauth2) result.oauth2->no_proxy = no_proxy;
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

}  // namespace leveret::config
