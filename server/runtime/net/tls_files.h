#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "config/access_settings.h"

// Copies of certificate and key files in memory. A cluster node makes its TLS contexts again when
// it is elected and when it restarts itself, and must not fail then on files that it has refused.

namespace leveret::server {

// Contents by path.
using TlsFiles = std::map<std::string, std::string>;

// The files that the settings name, without those that cannot be read. REQUIRES: none is a pipe.
TlsFiles read_tls_files(const config::TlsSettings& settings);

// While this exists, a TlsContext that is made on the same thread uses these contents if the files
// on the disk are invalid.
class TlsFallback {
 public:
  explicit TlsFallback(TlsFiles files);
  ~TlsFallback();
  TlsFallback(const TlsFallback&) = delete;
  TlsFallback& operator=(const TlsFallback&) = delete;

  // Null: this thread has none.
  static TlsFallback* current();
  const TlsFiles& files() const { return files_; }
  // Returns the settings with paths of anonymous memory files, which last as long as this object.
  // Empty if the contents of a certificate, key or revocation list are missing.
  std::optional<config::TlsSettings> redirect(config::TlsSettings settings);

 private:
  bool redirect_file(std::string* path);

  const TlsFiles files_;
  std::vector<int> descriptors_;
};

}  // namespace leveret::server
