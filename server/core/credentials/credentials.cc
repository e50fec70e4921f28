#include "server/core/credentials/credentials.h"

#include "server/core/auth/token_issuer.h"

namespace leveret::server {

Credentials::Credentials(const config::Settings& settings, const Clock& clock) {
  if (settings.tls) amqp = management = metrics = std::make_shared<TlsContext>(*settings.tls);
  if (settings.management.tls) management = std::make_shared<TlsContext>(*settings.management.tls);
  if (settings.metrics.tls) metrics = std::make_shared<TlsContext>(*settings.metrics.tls);
  if (settings.auth.oauth2) issuer = std::make_shared<TokenIssuer>(*settings.auth.oauth2, clock);
  if (settings.auth.http) service = std::make_shared<AuthService>(*settings.auth.http);
}

void Credentials::continue_from(const Credentials& before) {
  if (issuer && before.issuer) issuer->continue_from(*before.issuer);
  if (service && before.service) service->continue_from(*before.service);
}

std::map<std::string, std::int64_t> Credentials::expiries() const {
  std::map<std::string, std::int64_t> all;
  for (const auto& context : {amqp, management, metrics}) {
    if (context) all.insert(context->expiries().begin(), context->expiries().end());
  }
  return all;
}

}  // namespace leveret::server
