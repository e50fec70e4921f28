#pragma once

#include <cstddef>
#include <cstdint>

#include "protocol/base/clock.h"

// What one request may cost. docs/http-api.md lists these, and those of the HTTP server.

namespace leveret::server {

// From when a worker begins with a request.
inline constexpr MonotonicMs kRequestTimeMs = 60'000;
// The same for move, copy, redrive and remove, which may have millions of messages to go through.
inline constexpr MonotonicMs kRelocationTimeMs = 600'000;

// Bytes of the JSON of a list.
std::size_t list_bytes_max();
// An answer takes no further message once it has so many bytes.
std::size_t messages_bytes_max();
// Objects in one import of definitions.
std::size_t import_objects_max();
// Threads for a kind of request of which each may take tens of MiB.
std::size_t threads_for_large_requests();

}  // namespace leveret::server
