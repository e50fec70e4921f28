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

void Credentials::replace_with(Credentials fresh) {
  if (issuer && fresh.issuer && issuer != fresh.issuer) fresh.issuer->continue_from(*issuer);
  if (service && fresh.service && service != fresh.service) fresh.service->continue_from(*service);
  for (const auto kind : {&Credentials::amqp, &Credentials::management, &Credentials::metrics}) {
    if (!(fresh.*kind)) fresh.*kind = this->*kind;
  }
  *this = std::move(fresh);
}

std::map<std::string, std::int64_t> Credentials::expiries() const {
  std::map<std::string, std::int64_t> all;
  for (const auto& context : {amqp, management, metrics}) {
    if (context) all.insert(context->expiries().begin(), context->expiries().end());
  }
  return all;
}

}  // namespace leveret::server
