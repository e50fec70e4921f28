#include "server/management/api/definitions/limits.h"

#include <algorithm>

#include "server/runtime/process/memory.h"

namespace leveret::server {
namespace {

std::uint64_t memory_at_start() {
  static const std::uint64_t kBytes = available_memory();
  return kBytes;
}

}  // namespace

std::size_t list_bytes_max() {
  return std::min<std::uint64_t>(memory_at_start() / 8, 256U << 20);
}

std::size_t messages_bytes_max() {
  return std::min<std::uint64_t>(memory_at_start() / 64, 16U << 20);
}

std::size_t import_objects_max() {
  return std::min<std::uint64_t>(memory_at_start() / 4096, 500'000);
}

std::size_t threads_for_large_requests() {
  return memory_at_start() < 1U << 30 ? 2 : 4;
}

}  // namespace leveret::server
