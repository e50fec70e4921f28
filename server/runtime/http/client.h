#pragma once

#include <cstdint>
#include <memory>

#include "server/runtime/http/message.h"
#include "server/runtime/net/client_stream.h"

// Sends one request on a connection of its own, to a Leveret or RabbitMQ node. The calling thread
// blocks. Redirects are not followed. Failures are thrown as std::runtime_error. The broker's
// requests to third parties use OutboundClient instead.

namespace leveret::server {

HttpResponse fetch(ClientStream& stream, HttpRequest request, std::uint64_t body_max);

// The request's target is appended to the URL's path, and then the URL's query. A user in the URL
// is sent as Basic authorization. `tls` is used, and needed, for https only.
HttpResponse fetch(const Url& url, const std::shared_ptr<const TlsContext>& tls,
                   WaitTimeout timeout, HttpRequest request, std::uint64_t body_max);

}  // namespace leveret::server
