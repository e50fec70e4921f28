#pragma once

#include <atomic>
#include <cstdint>

namespace leveret::server {

// Returns a new number that identifies one configuration of an auth backend. Never 0. Any thread.
inline std::uint64_t new_backend_generation() {
  static std::atomic<std::uint64_t> last{0};
  return ++last;
}

}  // namespace leveret::server
