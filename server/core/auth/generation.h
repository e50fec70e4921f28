#pragma once

#include <atomic>
#include <cstdint>

namespace leveret::server {

// A number that no other configuration of an auth back end has had. Never 0. Any thread.
inline std::uint64_t new_backend_generation() {
  static std::atomic<std::uint64_t> last{0};
  return ++last;
}

}  // namespace leveret::server
