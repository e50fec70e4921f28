#pragma once

#include <ctime>
#include <memory>
#include <openssl/types.h>
#include <string>
#include <vector>

#include "config/access_settings.h"
#include "server/runtime/net/certificate_report.h"

// Finds the certificates that a handshake depends on, and when they expire.

namespace leveret::server {

std::time_t seconds_since_1970(const ASN1_TIME* time);

// The contents of the file `ca`. It is empty if that cannot be read, or is a pipe.
struct Authorities {
  explicit Authorities(const std::string& file);

  // Of several with the same name and key, the one that expires last. Null: there is none.
  X509* issuer_of(X509* certificate) const;

  std::vector<std::shared_ptr<X509>> certificates;
  bool has_revocation_list = false;
};

// Reports the certificate of `context`, the chain in its file, and the authorities above them.
void report_chain(SSL_CTX* context, const std::string& file, const Authorities& authorities,
                  const std::string& ca_file, CertificateReport* report);
// Reports the authorities for clients, without those that a later one of the same name replaces.
void report_authorities(const Authorities& authorities, const config::TlsSettings& settings,
                        CertificateReport* report);

}  // namespace leveret::server
