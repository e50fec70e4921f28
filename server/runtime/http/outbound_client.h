#pragma once

#include <chrono>
#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "protocol/base/mutex.h"
#include "protocol/base/url.h"
#include "server/runtime/net/tls_context.h"

namespace leveret::server {

struct OutboundRequest {
  Url url;                         // a user in it is sent as Basic authorization
  std::optional<Query> form = {};  // the body of a POST; empty for a GET
  // For the complete request, including name lookup, connection and TLS handshake.
  std::chrono::milliseconds timeout = {};
  std::size_t body_max = 0;  // bytes of the response
  std::string origin = {};   // for the header Origin; empty: none
};

struct OutboundResponse {
  int status = 0;
  std::string body;
};

// Sends the broker's requests to HTTP and HTTPS servers of third parties, with libcurl, and keeps
// connections open for the next request. It does not follow redirects, and ignores the proxy
// variables of the environment. Any number of threads that may block can use it at once.
class OutboundClient {
 public:
  // `tls` has the authorities that are trusted, for servers and for an HTTPS proxy. If it is null,
  // no TLS handshake succeeds. `proxy` is a valid http or https URL, or empty for no proxy.
  // `no_proxy` lists the hosts that are reached directly, separated by commas.
  // Throws std::runtime_error if libcurl cannot be loaded.
  OutboundClient(std::shared_ptr<const TlsContext> tls, const std::string& proxy,
                 std::string no_proxy);

  // Returns a response of any status. Throws std::runtime_error if no complete response arrives.
  // The error does not contain the URL's query or password.
  OutboundResponse fetch(const OutboundRequest& request) const;

 private:
  // An easy handle of libcurl, which owns the connections that it has opened.
  using Handle = std::unique_ptr<void, void (*)(void*)>;

  Handle take_handle() const;
  void keep_handle(Handle handle) const;

  const std::shared_ptr<const TlsContext> tls_;
  const std::optional<Url> proxy_;
  const std::string no_proxy_;
  mutable Mutex mutex_;
  mutable std::vector<Handle> idle_ LV_GUARDED_BY(mutex_);
};

}  // namespace leveret::server
