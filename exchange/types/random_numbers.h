#pragma once

#include <cstdint>

namespace leveret::exchange {

// Random numbers for choices that nobody gains by foreseeing: splitmix64. One a Router, so that
// loops share nothing.
class RandomNumbers {
 public:
  explicit RandomNumbers(std::uint64_t seed = 0) : state_(seed) {}

  // Evenly from 0 to bound - 1. REQUIRES: bound > 0.
  std::uint64_t below(std::uint64_t bound) {
    __extension__ using Wide = unsigned __int128;
    return static_cast<std::uint64_t>(static_cast<Wide>(next()) * bound >> 64);
  }

 private:
  std::uint64_t next() {
    std::uint64_t mixed = state_ += 0x9E3779B97F4A7C15u;
    mixed = (mixed ^ mixed >> 30) * 0xBF58476D1CE4E5B9u;
    mixed = (mixed ^ mixed >> 27) * 0x94D049BB133111EBu;
    return mixed ^ mixed >> 31;
  }

  std::uint64_t state_;
};

}  // namespace leveret::exchange
