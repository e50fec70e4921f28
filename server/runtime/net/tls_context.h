#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <memory>
#include <openssl/types.h>
#include <stdexcept>
#include <string>
#include <vector>

#include "config/access_settings.h"
#include "server/runtime/net/peer.h"
#include "server/runtime/net/tls_files.h"

namespace leveret::server {

// What the broker trusts and shows when it is the client.
struct TlsClientSettings {
  std::string ca_file = {};                           // empty: the system's
  config::TlsSettings::Certificate certificate = {};  // without a file: none
  bool verify = true;
};

// Both ends know it, and neither needs a certificate: TLS 1.3 with a pre-shared key.
struct SharedSecret {
  std::string text;
};

// Certificates, keys and rules, as they were when it was made. Immutable; any thread. The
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
  TlsFacts facts_of(const SSL* connection) const;
  // The files of a server's certificates, and when each ends, in seconds since 1970.
  const std::map<std::string, std::int64_t>& expiries() const { return expiries_; }
  // Of a server: what it was made from, and stamp_of_files() just before the files were read.
  const config::TlsSettings& settings() const { return settings_; }
  const std::string& stamp() const { return stamp_; }
  // Of a server: the contents that it was made from. Empty if one of the files is a pipe.
  const TlsFiles& files() const { return files_; }

 private:
  // `settings` differs from settings_ in its paths at most.
  void load(const config::TlsSettings& settings);
  SSL_CTX* add_context(const config::TlsSettings::Certificate& certificate);
  static int choose_by_name(SSL* connection, int* alert, void* self);
  static unsigned copy_shared_key(SSL* connection, unsigned char* into, unsigned room);

  std::vector<std::shared_ptr<SSL_CTX>> contexts_;  // one a certificate
  std::map<std::string, std::int64_t> expiries_;
  config::TlsSettings settings_;
  std::string stamp_;
  TlsFiles files_;
  std::array<unsigned char, 32> shared_key_{};
};

// A text that changes whenever one of the files does, also behind a symbolic link. Empty if one is
// not a regular file: a pipe cannot be read a second time.
std::string stamp_of_files(const config::TlsSettings& settings);

// Takes this thread's errors from OpenSSL, and returns the first in words.
std::string take_tls_error();

}  // namespace leveret::server
