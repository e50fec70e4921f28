#include "server/runtime/net/tls_files.h"

#include <fstream>
#include <sstream>
#include <sys/mman.h>
#include <unistd.h>
#include <utility>

namespace leveret::server {
namespace {

thread_local TlsFallback* current_tls_fallback = nullptr;

}  // namespace

TlsFiles read_tls_files(const config::TlsSettings& settings) {
  TlsFiles files;
  const auto add = [&files](const std::string& path) {
    std::ostringstream contents;
    if (contents << std::ifstream(path, std::ios::binary).rdbuf()) files[path] = contents.str();
  };
  add(settings.ca_file);
  for (const std::string& list : settings.crl_files) add(list);
  for (const auto& certificate : settings.certificates) {
    add(certificate.file);
    add(certificate.key_file);
  }
  return files;
}

TlsFallback::TlsFallback(TlsFiles files) : files_(std::move(files)) {
  current_tls_fallback = this;
}

TlsFallback::~TlsFallback() {
  current_tls_fallback = nullptr;
  for (const int descriptor : descriptors_) ::close(descriptor);
}

TlsFallback* TlsFallback::current() {
  return current_tls_fallback;
}

std::optional<config::TlsSettings> TlsFallback::redirect(config::TlsSettings settings) {
  // The authorities are optional.
  redirect_file(&settings.ca_file);
  for (std::string& list : settings.crl_files) {
    if (!redirect_file(&list)) return std::nullopt;
  }
  for (auto& certificate : settings.certificates) {
    if (!redirect_file(&certificate.file) || !redirect_file(&certificate.key_file))
      return std::nullopt;
  }
  return settings;
}

bool TlsFallback::redirect_file(std::string* path) {
  const auto at = files_.find(*path);
  const int descriptor = at == files_.end() ? -1 : ::memfd_create("leveret-tls", MFD_CLOEXEC);
  if (descriptor < 0) return false;
  descriptors_.push_back(descriptor);
  const std::string& contents = at->second;
  if (::write(descriptor, contents.data(), contents.size()) !=
      static_cast<ssize_t>(contents.size()))
    return false;
  *path = "/proc/self/fd/" + std::to_string(descriptor);
  return true;
}

}  // namespace leveret::server
