#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "config/ldap/ldap_settings.h"
#include "config/model/password.h"

// How clients prove who they are: the sections `tls` and `auth`. Files are in PEM format
// unless a comment names another.

namespace leveret::config {

struct TlsSettings {
  struct Certificate {
    std::string file;  // with its chain
    std::string key_file;
    std::string key_password;
  };
  enum class Clients : std::uint8_t { kNone, kOptional, kRequired };
  // The part of a client's certificate that is its user name with SASL EXTERNAL.
  enum class LoginFrom : std::uint8_t { kSubject, kCommonName, kDns, kEmail, kUri };

  // A client gets the first one that is valid for the name it asks for (SNI), else the first.
  std::vector<Certificate> certificates;
  // Signs client certificates, and completes the chain of a certificate file that has none.
  std::string ca_file;
  std::vector<std::string> crl_files;  // revocation lists for client certificates, PEM or DER
  std::optional<int> verify_depth;     // most intermediate certificates in a client's chain
  Clients client_certificates = Clients::kNone;
  LoginFrom login_from = LoginFrom::kSubject;
  bool only_1_3 = false;
  bool only_1_2 = false;
  std::string ciphers = "ECDHE+AESGCM:ECDHE+CHACHA20";  // TLS 1.2
  std::string cipher_suites;                            // TLS 1.3; empty: OpenSSL's
  bool kernel = false;                                  // the kernel encrypts, if it can
};

// A service that speaks the protocol of RabbitMQ's HTTP auth backend.
struct HttpAuthSettings {
  std::string user_url, vhost_url, resource_url;
  std::string topic_url;  // empty: every topic is allowed
  bool post = true;
  std::string ca_file;  // empty: the system's
  std::int64_t timeout_ms = 5000;
  std::string proxy_url;  // from auth.proxy; empty: none
  std::string no_proxy;   // from auth.no_proxy: hosts, separated by commas

  bool operator==(const HttpAuthSettings&) const = default;
};

// The management UI as a client of the OAuth 2 server.
struct SignOnSettings {
  // The paths below the UI's address to which the provider may send the browser back.
  static constexpr auto kRedirectPaths =
      std::to_array<std::string_view>({"/", "/js/oidc-oauth/login-callback.html"});
  // The parameters that the broker sets itself.
  static constexpr auto kOwnParams = std::to_array<std::string_view>(
      {"client_id", "code", "code_challenge", "code_challenge_method", "code_verifier",
       "grant_type", "redirect_uri", "refresh_token", "response_type", "state"});

  // An empty address is read from the provider's OpenID configuration.
  std::string authorization_url, token_url, logout_url;
  bool logs_out = true;       // at the provider too
  std::string discovery_url;  // empty: that of the issuer
  std::string portal_url;     // not empty: the sign-on begins there, and needs no client
  std::string client_id;
  std::string client_secret;  // empty: a public client
  std::string scopes = "openid";
  bool uses_rabbitmq_redirect = false;  // the second of kRedirectPaths
  std::map<std::string, std::string> authorization_params, token_params;

  bool operator==(const SignOnSettings&) const = default;
};

inline std::string discovery_url_of(std::string_view issuer,
                                    std::string_view path = ".well-known/openid-configuration") {
  if (issuer.ends_with('/')) issuer.remove_suffix(1);
  if (path.starts_with('/')) path.remove_prefix(1);
  return std::string(issuer) + "/" + std::string(path);
}

struct OAuthSettings {
  std::optional<SignOnSettings> sign_on;
  std::string resource_server_id;
  std::string issuer;  // empty: any
  // Of the issuer's OpenID configuration. Empty: there is no issuer with an https address.
  std::string discovery_url;
  std::string jwks_url;
  std::vector<std::string> key_files;   // public keys, certificates, or a JWK set
  std::string ca_file;                  // for jwks_url; empty: the system's
  std::vector<std::string> algorithms;  // allowed for signatures; empty: all
  std::string scope_prefix;
  std::string additional_scopes_key;
  std::vector<std::string> preferred_username_claims;
  std::map<std::string, std::vector<std::string>> scope_aliases;
  bool verify_aud = true;
  bool require_exp = false;  // a token without the claim `exp` is refused
  std::string proxy_url;     // from auth.proxy; empty: none
  std::string no_proxy;      // from auth.no_proxy: hosts, separated by commas

  // The address of the keys is then read from the issuer's OpenID configuration.
  bool discovers_keys() const { return jwks_url.empty() && key_files.empty(); }
  bool fetches_keys() const { return !jwks_url.empty() || discovers_keys(); }
  bool makes_requests() const { return fetches_keys() || sign_on.has_value(); }
  bool operator==(const OAuthSettings&) const = default;
};

enum class AuthBackend : std::uint8_t { kInternal, kOAuth2, kHttp, kLdap };
inline constexpr auto kAuthBackends =
    std::to_array<std::string_view>({"internal", "oauth2", "http", "ldap"});
inline constexpr auto kAuthMechanisms =
    std::to_array<std::string_view>({"PLAIN", "AMQPLAIN", "EXTERNAL", "ANONYMOUS"});

// The ways to log in that are allowed.
struct LoginMethods {
  // In the order in which they are tried. A backend that has no section admits nobody. The default
  // lacks LDAP, because the list is part of a digest that earlier releases compute too.
  std::vector<AuthBackend> backends = {AuthBackend::kInternal, AuthBackend::kOAuth2,
                                       AuthBackend::kHttp};
  // SASL mechanisms, for AMQP. Only AMQP 1.0 has ANONYMOUS.
  std::vector<std::string_view> mechanisms = {kAuthMechanisms.begin(), kAuthMechanisms.end()};
};

struct AuthSettings {
  LoginMethods methods;
  std::string_view password_hashing = kPbkdf2;  // of passwords that are set at run time
  std::optional<HttpAuthSettings> http;
  std::optional<OAuthSettings> oauth2;
  std::optional<LdapSettings> ldap;
};

}  // namespace leveret::config
