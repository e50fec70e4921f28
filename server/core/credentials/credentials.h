#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <stdexcept>
#include <string>

#include "config/settings.h"
#include "protocol/base/clock.h"
#include "server/core/auth/auth_service.h"
#include "server/runtime/net/tls_context.h"

namespace leveret::server {

class TokenIssuer;

// What is made of the certificates and keys that the settings name. It is read at start and on
// every reload, all or nothing; connections keep what they began with. Null: it is not configured.
struct Credentials {
  // Throws std::runtime_error, which names the file.
  Credentials(const config::Settings& settings, const Clock& clock);

  // For a reload: keeps the fetched keys and the generations of back ends that have not changed.
  // It also keeps a TLS context that `fresh` lacks, so that no open listener can turn plain.
  void replace_with(Credentials fresh);
  // See TlsContext::expiries().
  std::map<std::string, std::int64_t> expiries() const;

  std::shared_ptr<const TlsContext> amqp, management, metrics;
  std::shared_ptr<TokenIssuer> issuer;
  std::shared_ptr<AuthService> service;
};

}  // namespace leveret::server
