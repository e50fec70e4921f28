#pragma once

#include <cstdint>
#include <string>

#include "server/management/api/definitions/limits.h"
#include "server/management/api/endpoints.h"
#include "server/runtime/http/service.h"

namespace leveret::server {

// The worker threads of the management port, by kind of request. Work that waits has many threads,
// and work that takes much memory has few.
struct ApiLanes {
  ApiLanes() { bulk.answers_with_messages = true; }

  HttpLane& of(const Match& match);
  // Waits for the requests that have begun.
  void stop();

  HttpLane quick_logins{"api-login", 2, 2};
  // These wait for a password hash, a key server or the auth service, which have their own bounds.
  HttpLane slow_logins{"api-slow-login", 160, 128};
  HttpLane health{"api-health", 8, 2};
  HttpLane reads{"api-read", 8, 4};
  HttpLane changes{"api-change", 16, 8};
  HttpLane sends{"api-send", 32, 8};
  HttpLane lists{"api-list", threads_for_large_requests(), threads_for_large_requests() / 2};
  HttpLane bulk{"api-bulk", threads_for_large_requests(), threads_for_large_requests() / 2};
};

// Whether the request is a health check, or another one that only waits for the event loops.
bool is_health_request(const HttpRequest& request);

// Returns the key under which a request to the metrics port is queued. The large views have their
// own key, so that they do not delay the same host's requests for /metrics.
std::string scraper_of(const HttpRequest& request);

// Returns the largest request body for the endpoint, in bytes. `management.max_body` applies too.
std::uint64_t body_max_of(const Endpoint& endpoint);

}  // namespace leveret::server
