#pragma once

#include <cstddef>
#include <cstdint>

namespace leveret::queue::store {

// CRC-32C (Castagnoli) of `data` behind what `seed` is the checksum of; 0 is the checksum of
// nothing. So crc32c(crc32c(0, a), b) is crc32c(0, ab). Uses the CPU's instruction if it has one.
std::uint32_t crc32c(std::uint32_t seed, const void* data, std::size_t size);

// The same without the instruction: 0.4 GB a second where it does 23 with it.
std::uint32_t crc32c_by_table(std::uint32_t seed, const void* data, std::size_t size);

}  // namespace leveret::queue::store
