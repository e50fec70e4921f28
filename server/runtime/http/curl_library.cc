#include "server/runtime/http/curl_library.h"

#include <fmt/format.h>
#include <openssl/opensslv.h>
#include <string_view>

#include "server/runtime/process/shared_library.h"

namespace leveret::server {
namespace {

constexpr unsigned kCurlVersionMin = 0x075500;  // 7.85, for CURLOPT_PROTOCOLS_STR

void initialize_curl(const SharedLibrary& library) {
  decltype(&::curl_global_init) global_init = nullptr;
  decltype(&::curl_version_info) version_info = nullptr;
  library.find("curl_global_init", &global_init);
  library.find("curl_version_info", &version_info);
  if (global_init(CURL_GLOBAL_DEFAULT) != CURLE_OK) library.refuse("its initialization failed");
  const curl_version_info_data& about = *version_info(CURLVERSION_NOW);
  // The broker hands OpenSSL objects to libcurl, so both must use the same OpenSSL library.
  const std::string_view tls = about.ssl_version == nullptr ? "no TLS" : about.ssl_version;
  if (about.version_num < kCurlVersionMin ||
      !tls.starts_with(fmt::format("OpenSSL/{}.", OPENSSL_VERSION_MAJOR))) {
    library.refuse(fmt::format("found version {} with {}", about.version, tls));
  }
}

CurlLibrary load_curl() {
  const SharedLibrary library(
      {"libcurl.so.4"},
      "cannot use libcurl, which auth.http and auth.oauth2 need for their requests",
      "Install libcurl 7.85 or later with OpenSSL (the package libcurl4 on Debian 12, libcurl4t64 "
      "on Debian 13).");
  initialize_curl(library);
  CurlLibrary curl{};
  library.find("curl_easy_init", &curl.easy_init);
  library.find("curl_easy_cleanup", &curl.easy_cleanup);
  library.find("curl_easy_reset", &curl.easy_reset);
  library.find("curl_easy_setopt", &curl.easy_setopt);
  library.find("curl_easy_perform", &curl.easy_perform);
  library.find("curl_easy_getinfo", &curl.easy_getinfo);
  library.find("curl_easy_strerror", &curl.easy_strerror);
  library.find("curl_slist_append", &curl.slist_append);
  library.find("curl_slist_free_all", &curl.slist_free_all);
  return curl;
}

}  // namespace

const CurlLibrary& curl_library() {
  static const CurlLibrary kLoaded = load_curl();
  return kLoaded;
}

}  // namespace leveret::server
