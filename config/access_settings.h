#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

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
  std::optional<int> verify_depth;  // most intermediate certificates in a client's chain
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
  std::string authorization_url, token_url;
  std::string client_id;
  std::string client_secret;  // empty: a public client
  std::string scopes = "openid";

  bool operator==(const SignOnSettings&) const = default;
};

struct OAuthSettings {
  std::optional<SignOnSettings> sign_on;
  std::string resource_server_id;
  std::string issuer;  // empty: any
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

enum class AuthBackend : std::uint8_t { kInternal, kOAuth2, kHttp };
inline constexpr auto kAuthBackends =
    std::to_array<std::string_view>({"internal", "oauth2", "http"});
inline constexpr auto kAuthMechanisms =
    std::to_array<std::string_view>({"PLAIN", "AMQPLAIN", "EXTERNAL", "ANONYMOUS"});

// The ways to log in that are allowed.
struct LoginMethods {
  // In the order in which they are tried. A backend that has no section admits nobody.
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
};

}  // namespace leveret::config
