#pragma once

#include <cstddef>
#include <cstdint>

#include "protocol/base/clock.h"

// What one request may cost. docs/http-api.md lists these, and those of the HTTP server.

namespace leveret::server {

// The time limit of a request, counted from when a worker starts it.
inline constexpr MonotonicMs kRequestTimeMs = 60'000;
// The time limit of move, copy, redrive and remove, which may process millions of messages.
inline constexpr MonotonicMs kRelocationTimeMs = 600'000;

// The largest JSON text of a list, in bytes.
std::size_t list_bytes_max();
// No further message is added to a response that has this many bytes.
std::size_t messages_bytes_max();
// The largest number of objects in one import of definitions.
std::size_t import_objects_max();
// The number of threads for requests that may each take tens of MiB.
std::size_t threads_for_large_requests();

}  // namespace leveret::server
