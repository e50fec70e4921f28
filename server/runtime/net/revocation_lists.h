#pragma once

#include <memory>
#include <openssl/types.h>
#include <string>
#include <vector>

#include "server/runtime/net/certificate_files.h"

namespace leveret::server {

// Refuses a client whose chain has a revoked certificate. OpenSSL's own check would refuse every
// client of an authority whose list has expired, or that has none. Any thread, after the last
// add().
class RevocationLists {
 public:
  // Reads all lists in a PEM or DER file. `name` stands for `path` in messages.
  // Throws std::runtime_error if there is none, or if one is incomplete or has a wrong signature.
  void add(const std::string& path, const std::string& name, const Authorities& authorities,
           CertificateReport* report);
  // This object must outlive the handshakes of `context`.
  void apply_to(SSL_CTX* context);

 private:
  static int verify(X509_STORE_CTX* verification, void* self);
  bool is_revoked(X509* certificate, X509* issuer) const;

  std::vector<std::shared_ptr<X509_CRL>> lists_;
};

}  // namespace leveret::server
