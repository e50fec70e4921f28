#pragma once

#include <array>
#include <memory>
#include <openssl/types.h>
#include <stdexcept>
#include <string>
#include <vector>

#include "config/access_settings.h"
#include "server/runtime/net/certificate_report.h"
#include "server/runtime/net/peer.h"
#include "server/runtime/net/tls_files.h"

namespace leveret::server {

class RevocationLists;

// The settings for TLS connections that the broker opens.
struct TlsClientSettings {
  std::string ca_file = {};                           // empty: the system's
  config::TlsSettings::Certificate certificate = {};  // no client certificate if its file is empty
  bool verify = true;
};

// The pre-shared key for TLS 1.3 between nodes. Neither end needs a certificate.
struct SharedSecret {
  std::string text;
};

// Certificates, keys and TLS options, as they were read at construction. Immutable; any thread. The
// constructors throw std::runtime_error, which names the file.
class TlsContext {
 public:
  explicit TlsContext(const config::TlsSettings& settings);
  explicit TlsContext(const TlsClientSettings& settings);
  explicit TlsContext(const SharedSecret& secret);
  TlsContext(const TlsContext&) = delete;
  TlsContext& operator=(const TlsContext&) = delete;

  SSL_CTX* native() const { return contexts_.front().get(); }
  // REQUIRES: the handshake is over.
  TlsInfo tls_info_of(const SSL* connection) const;
  // For a server context.
  const CertificateReport& report() const { return report_; }
  // For a server context: its settings, and fingerprint_of_files() from just before the files were
  // read.
  const config::TlsSettings& settings() const { return settings_; }
  const std::string& stamp() const { return stamp_; }
  // For a server context: the contents of its files. Empty if one of the files is a pipe.
  const TlsFiles& files() const { return files_; }

 private:
  // `settings` differs from settings_ in its paths at most.
  void load(const config::TlsSettings& settings);
  SSL_CTX* add_context(const config::TlsSettings::Certificate& certificate);
  static int choose_by_name(SSL* connection, int* alert, void* self);
  static unsigned copy_shared_key(SSL* connection, unsigned char* into, unsigned capacity);

  std::vector<std::shared_ptr<SSL_CTX>> contexts_;  // one for each certificate
  CertificateReport report_;
  std::shared_ptr<RevocationLists> revocation_lists_;  // null: none
  config::TlsSettings settings_;
  std::string stamp_;
  TlsFiles files_;
  std::array<unsigned char, 32> shared_key_{};
};

// A text that changes whenever one of the files does, also behind a symbolic link. Empty if one is
// not a regular file: a pipe cannot be read a second time.
std::string fingerprint_of_files(const config::TlsSettings& settings);

// Clears this thread's OpenSSL errors, and returns the text of the first one.
std::string take_tls_error();

}  // namespace leveret::server
