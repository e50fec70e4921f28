#include "server/core/credentials/credentials.h"

#include "server/core/auth/ldap/directory.h"
#include "server/core/auth/token_issuer.h"

namespace leveret::server {

Credentials::Credentials(const config::Settings& settings, const Clock& clock) {
  if (settings.tls) amqp = management = metrics = std::make_shared<TlsContext>(*settings.tls);
  if (settings.management.tls) management = std::make_shared<TlsContext>(*settings.management.tls);
  if (settings.metrics.tls) metrics = std::make_shared<TlsContext>(*settings.metrics.tls);
  if (settings.auth.oauth2) issuer = std::make_shared<TokenIssuer>(*settings.auth.oauth2, clock);
  if (settings.auth.http) service = std::make_shared<AuthService>(*settings.auth.http);
  add_directory(settings.auth, clock);
}

void Credentials::add_directory(const config::AuthSettings& settings, const Clock& clock) {
  if (settings.ldap && !directory)
    directory = std::make_shared<LdapDirectory>(*settings.ldap, clock);
}

void Credentials::replace_with(Credentials fresh) {
  if (issuer && fresh.issuer && issuer != fresh.issuer) fresh.issuer->continue_from(*issuer);
  if (service && fresh.service && service != fresh.service) fresh.service->continue_from(*service);
  for (const auto kind : {&Credentials::amqp, &Credentials::management, &Credentials::metrics}) {
    if (!(fresh.*kind)) fresh.*kind = this->*kind;
  }
  *this = std::move(fresh);
}

CertificateReport Credentials::certificate_report() const {
  CertificateReport all;
  for (const auto& context : {amqp, management, metrics}) {
    if (context) all.add(context->report());
  }
  // A port with authorities of its own inherits lists that are meant for the other ports.
  if (amqp && !amqp->settings().crl_files.empty()) {
    all.unused_lists = amqp->report().unused_lists;
    for (const auto& own : {management, metrics}) {
      if (own->settings().crl_files != amqp->settings().crl_files)
        all.unused_lists.insert(own->report().unused_lists.begin(),
                                own->report().unused_lists.end());
    }
  }
  for (const std::string& error : renewal_errors) {
    if (!error.empty()) all.renewal_errors.insert(error);
  }
  return all;
}

}  // namespace leveret::server
