#pragma once

#include <array>
#include <string_view>

namespace leveret {

// Compares blocks, because a preallocated file can end in many megabytes of zeros.
inline std::string_view without_trailing_zeros(std::string_view bytes) {
  static constexpr std::array<char, 512> kZeros{};
  while (bytes.ends_with(std::string_view(kZeros.data(), kZeros.size())))
    bytes.remove_suffix(kZeros.size());
  return bytes.substr(0, bytes.find_last_not_of('\0') + 1);
}

}  // namespace leveret
