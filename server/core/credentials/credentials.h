#pragma once

#include <array>
#include <memory>
#include <stdexcept>
#include <string>

#include "config/settings.h"
#include "protocol/base/clock.h"
#include "server/core/auth/auth_service.h"
#include "server/runtime/net/tls_context.h"

namespace leveret::server {

class LdapDirectory;
class TokenIssuer;

// What is made of the certificates and keys that the settings name. It is read at start and on
// every reload, all or nothing; connections keep what they began with. Null: it is not configured.
struct Credentials {
  // Throws std::runtime_error, which names the file.
  Credentials(const config::Settings& settings, const Clock& clock);

  // For a reload: keeps the fetched keys and the generations of back ends that have not changed.
  // It also keeps a TLS context that `fresh` lacks, so that no open listener can turn plain.
  void replace_with(Credentials fresh);
  // Makes `directory` unless it exists. Throws std::runtime_error.
  void add_directory(const config::AuthSettings& settings, const Clock& clock);
  CertificateReport certificate_report() const;

  std::shared_ptr<const TlsContext> amqp, management, metrics;
  // For each of these three, why its changed files are not in use. Empty: they are.
  std::array<std::string, 3> renewal_errors;
  std::shared_ptr<TokenIssuer> issuer;
  std::shared_ptr<AuthService> service;
  std::shared_ptr<LdapDirectory> directory;
};

}  // namespace leveret::server
