#include "server/runtime/http/curl_library.h"

#include <dlfcn.h>
#include <fmt/format.h>
#include <openssl/opensslv.h>
#include <stdexcept>
#include <string>
#include <string_view>

namespace leveret::server {
namespace {

constexpr const char* kCurlFile = "libcurl.so.4";
constexpr unsigned kCurlVersionMin = 0x075500;  // 7.85, for CURLOPT_PROTOCOLS_STR

[[noreturn]] void refuse_curl(std::string_view reason) {
  throw std::runtime_error(fmt::format(
      "cannot use libcurl, which auth.http and auth.oauth2 need for their requests: {}. Install "
      "libcurl 7.85 or later with OpenSSL (the package libcurl4 on Debian 12, libcurl4t64 on "
      "Debian 13).",
      reason));
}

template <typename Function>
void find_curl_function(void* library, const char* name, Function* function) {
  *function = reinterpret_cast<Function>(::dlsym(library, name));
  if (*function == nullptr) refuse_curl(fmt::format("{} has no function {}", kCurlFile, name));
}

void initialize_curl(void* library) {
  decltype(&::curl_global_init) global_init = nullptr;
  decltype(&::curl_version_info) version_info = nullptr;
  find_curl_function(library, "curl_global_init", &global_init);
  find_curl_function(library, "curl_version_info", &version_info);
  if (global_init(CURL_GLOBAL_DEFAULT) != CURLE_OK) refuse_curl("its initialization failed");
  const curl_version_info_data& about = *version_info(CURLVERSION_NOW);
  // The broker hands OpenSSL objects to libcurl, so both must use the same OpenSSL library.
  const std::string_view tls = about.ssl_version == nullptr ? "no TLS" : about.ssl_version;
  if (about.version_num < kCurlVersionMin ||
      !tls.starts_with(fmt::format("OpenSSL/{}.", OPENSSL_VERSION_MAJOR))) {
    refuse_curl(fmt::format("found version {} with {}", about.version, tls));
  }
}

CurlLibrary load_curl() {
  void* library = ::dlopen(kCurlFile, RTLD_NOW | RTLD_LOCAL);
  if (library == nullptr) refuse_curl(::dlerror());
  initialize_curl(library);
  CurlLibrary curl{};
  find_curl_function(library, "curl_easy_init", &curl.easy_init);
  find_curl_function(library, "curl_easy_cleanup", &curl.easy_cleanup);
  find_curl_function(library, "curl_easy_reset", &curl.easy_reset);
  find_curl_function(library, "curl_easy_setopt", &curl.easy_setopt);
  find_curl_function(library, "curl_easy_perform", &curl.easy_perform);
  find_curl_function(library, "curl_easy_getinfo", &curl.easy_getinfo);
  find_curl_function(library, "curl_easy_strerror", &curl.easy_strerror);
  find_curl_function(library, "curl_slist_append", &curl.slist_append);
  find_curl_function(library, "curl_slist_free_all", &curl.slist_free_all);
  return curl;
}

}  // namespace

const CurlLibrary& curl_library() {
  static const CurlLibrary kLoaded = load_curl();
  return kLoaded;
}

}  // namespace leveret::server
