#pragma once

#include <cstdint>

namespace leveret::server {

// Bytes of RAM this process may use: the smallest limit of its cgroup (v2 or v1) and the machine.
std::uint64_t available_memory();

// Bytes of RAM it uses now.
std::uint64_t resident_memory();

// The process alone takes about this much, so such a watermark was set to block all publishers.
// Nothing that clients give up would end that alarm.
inline bool is_meant_to_block(std::uint64_t watermark) {
  return watermark <= std::uint64_t{16} << 20;
}

// With a low watermark, in bytes, has malloc keep little that is free. Heaps that threads have
// got before the call stay in use. With a high watermark, each heap keeps up to 8 MiB for reuse.
void fit_allocator(std::uint64_t watermark);

}  // namespace leveret::server
