#include "server/runtime/http/outbound_client.h"

#include <algorithm>
#include <array>
#include <fmt/format.h>
#include <openssl/ssl.h>
#include <stdexcept>
#include <utility>

#include "protocol/base/base64.h"
#include "server/runtime/http/codec.h"
#include "server/runtime/http/curl_library.h"

namespace leveret::server {
namespace {

// One request on an easy handle. It owns everything that the handle's options point to.
class CurlTransfer {
 public:
  explicit CurlTransfer(CURL* handle) : handle_(handle) {
    set(CURLOPT_ERRORBUFFER, error_.data());
    set(CURLOPT_PROTOCOLS_STR, "http,https");
    set(CURLOPT_FOLLOWLOCATION, 0L);
    set(CURLOPT_HTTP_VERSION, static_cast<long>(CURL_HTTP_VERSION_1_1));
    // Otherwise libcurl changes signal handlers, which all threads share.
    set(CURLOPT_NOSIGNAL, 1L);
    set(CURLOPT_TCP_KEEPALIVE, 1L);
  }
  // The reset keeps the connections, and erases the copy of the request with its password.
  ~CurlTransfer() {
    curl_.easy_reset(handle_);
    curl_.slist_free_all(headers_);
  }
  CurlTransfer(const CurlTransfer&) = delete;
  CurlTransfer& operator=(const CurlTransfer&) = delete;

  void trust(const TlsContext* tls) {
    for (const CURLoption files :
         {CURLOPT_CAINFO, CURLOPT_CAPATH, CURLOPT_PROXY_CAINFO, CURLOPT_PROXY_CAPATH}) {
      set(files, static_cast<const char*>(nullptr));
    }
    set(CURLOPT_SSLVERSION, static_cast<long>(CURL_SSLVERSION_TLSv1_2));
    set(CURLOPT_PROXY_SSLVERSION, static_cast<long>(CURL_SSLVERSION_TLSv1_2));
    // Without resumption, the certificate is checked for every connection.
    set(CURLOPT_SSL_SESSIONID_CACHE, 0L);
    set(CURLOPT_SSL_CTX_FUNCTION, static_cast<curl_ssl_ctx_callback>(prepare_tls));
    set(CURLOPT_SSL_CTX_DATA, tls == nullptr ? nullptr : SSL_CTX_get_cert_store(tls->native()));
  }

  void use_proxy(const std::optional<Url>& proxy, const std::string& no_proxy) {
    // An empty text keeps libcurl from reading http_proxy, no_proxy and the like.
    set(CURLOPT_NOPROXY, no_proxy.c_str());
    if (!proxy) return set(CURLOPT_PROXY, "");
    Url address = *proxy;
    // The default of libcurl is 1080.
    if (address.port == 0) address.port = address.scheme == "https" ? 443 : 80;
    set(CURLOPT_PROXY, (address.scheme + "://" + address.authority()).c_str());
    if (!address.user) return;
    set(CURLOPT_PROXYUSERNAME, address.user->c_str());
    set(CURLOPT_PROXYPASSWORD, address.password.c_str());
  }

  OutboundResponse send(const OutboundRequest& request) {
    describe(request);
    body_max_ = request.body_max;
    set(CURLOPT_HEADERFUNCTION, static_cast<curl_write_callback>(count_header));
    set(CURLOPT_HEADERDATA, this);
    set(CURLOPT_WRITEFUNCTION, static_cast<curl_write_callback>(append_body));
    set(CURLOPT_WRITEDATA, this);
    const CURLcode result = curl_.easy_perform(handle_);
    if (is_too_large_) throw std::runtime_error("the answer is too large");
    if (result != CURLE_OK)
      throw std::runtime_error(error_[0] != '\0' ? error_.data() : curl_.easy_strerror(result));
    long status = 0;
    curl_.easy_getinfo(handle_, CURLINFO_RESPONSE_CODE, &status);
    return {static_cast<int>(status), std::move(body_)};
  }

 private:
  template <typename Value>
  void set(CURLoption option, Value value) {
    const CURLcode result = curl_.easy_setopt(handle_, option, value);
    if (result == CURLE_OK) return;
    throw std::runtime_error(fmt::format("libcurl refuses option {}: {}", static_cast<int>(option),
                                         curl_.easy_strerror(result)));
  }

  void add_header(const std::string& line) {
    curl_slist* longer = curl_.slist_append(headers_, line.c_str());
    if (longer == nullptr) throw std::runtime_error("libcurl is out of memory");
    headers_ = longer;
  }

  void describe(const OutboundRequest& request) {
    const Url& url = request.url;
    const std::string query = url.query.empty() ? "" : "?" + encode_query(url.query);
    set(CURLOPT_URL, (url.shown() + (url.path.empty() ? "/" : "") + query).c_str());
    set(CURLOPT_PATH_AS_IS, 1L);
    // For libcurl, 0 means no limit.
    set(CURLOPT_TIMEOUT_MS, std::max(static_cast<long>(request.timeout.count()), 1L));
    if (url.user)
      add_header("Authorization: Basic " + encode_base64(*url.user + ":" + url.password));
    if (parse_url(request.origin)) add_header("Origin: " + request.origin);
    if (request.form) set(CURLOPT_COPYPOSTFIELDS, encode_query(*request.form).c_str());
    set(CURLOPT_HTTPHEADER, headers_);
  }

  // The authorities were read with the configuration. libcurl would read their file again for each
  // connection, which is slow and would apply a change of the file without a reload.
  static CURLcode prepare_tls(CURL* /*handle*/, void* openssl_context, void* authorities) {
    auto* context = static_cast<SSL_CTX*>(openssl_context);
    // Many servers end a response of unknown length without close_notify.
    SSL_CTX_set_options(context, SSL_OP_IGNORE_UNEXPECTED_EOF | SSL_OP_NO_RENEGOTIATION);
    const bool is_set =
        authorities != nullptr && SSL_CTX_set1_verify_cert_store(context, authorities) == 1;
    return is_set ? CURLE_OK : CURLE_SSL_CACERT_BADFILE;
  }

  // In these two callbacks, a result other than `bytes` ends the transfer.
  static std::size_t count_header(char* /*line*/, std::size_t /*one*/, std::size_t bytes,
                                  void* transfer) {
    CurlTransfer& self = *static_cast<CurlTransfer*>(transfer);
    self.head_bytes_ += bytes;
    self.is_too_large_ = self.head_bytes_ > kHttpHeadMax;
    return self.is_too_large_ ? 0 : bytes;
  }
  static std::size_t append_body(char* data, std::size_t /*one*/, std::size_t bytes,
                                 void* transfer) {
    CurlTransfer& self = *static_cast<CurlTransfer*>(transfer);
    self.is_too_large_ = self.body_.size() + bytes > self.body_max_;
    if (self.is_too_large_) return 0;
    self.body_.append(data, bytes);
    return bytes;
  }

  const CurlLibrary& curl_ = curl_library();
  CURL* const handle_;
  curl_slist* headers_ = nullptr;
  std::array<char, CURL_ERROR_SIZE> error_{};
  std::string body_;
  std::size_t body_max_ = 0;
  std::size_t head_bytes_ = 0;
  bool is_too_large_ = false;
};

}  // namespace

OutboundClient::OutboundClient(std::shared_ptr<const TlsContext> tls, const std::string& proxy,
                               std::string no_proxy)
    : tls_(std::move(tls)),
      proxy_(proxy.empty() ? std::nullopt : parse_url(proxy)),
      no_proxy_(std::move(no_proxy)) {
  if (!proxy.empty() && !proxy_) throw std::runtime_error("the proxy's URL is not valid");
  // A missing library must stop the start or the reload, and not the first login.
  curl_library();
}

OutboundResponse OutboundClient::fetch(const OutboundRequest& request) const {
  Handle handle = take_handle();
  OutboundResponse response;
  {
    CurlTransfer transfer(handle.get());
    transfer.trust(tls_.get());
    transfer.use_proxy(proxy_, no_proxy_);
    response = transfer.send(request);
  }
  keep_handle(std::move(handle));
  return response;
}

OutboundClient::Handle OutboundClient::take_handle() const {
  {
    const Lock lock(mutex_);
    if (!idle_.empty()) {
      // The handle that was used last is the most likely to have an open connection.
      Handle handle = std::move(idle_.back());
      idle_.pop_back();
      return handle;
    }
  }
  Handle handle(curl_library().easy_init(), curl_library().easy_cleanup);
  if (!handle) throw std::runtime_error("libcurl cannot create a handle");
  return handle;
}

void OutboundClient::keep_handle(Handle handle) const {
  // Limits the sockets and the memory that remain after a burst of logins.
  constexpr std::size_t kIdleHandlesMax = 8;
  const Lock lock(mutex_);
  if (idle_.size() < kIdleHandlesMax) idle_.push_back(std::move(handle));
}

}  // namespace leveret::server
