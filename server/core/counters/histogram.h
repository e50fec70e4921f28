#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <numeric>

namespace leveret::server {

// Bucket i counts the values above bound i - 1 and up to bound i. The last bucket counts the values
// above all bounds.
template <std::uint64_t... bounds>
struct Histogram {
  static constexpr std::array kBounds{bounds...};

  void add(std::uint64_t value, std::uint64_t times = 1) {
    std::size_t i = 0;
    while (i < kBounds.size() && value > kBounds[i]) ++i;
    buckets[i] += times;
    sum += value * times;
  }
  std::uint64_t count() const {
    return std::accumulate(buckets.begin(), buckets.end(), std::uint64_t{0});
  }
  Histogram& operator+=(const Histogram& other) {
    for (std::size_t i = 0; i < buckets.size(); ++i) buckets[i] += other.buckets[i];
    sum += other.sum;
    return *this;
  }

  std::array<std::uint64_t, kBounds.size() + 1> buckets{};
  std::uint64_t sum = 0;
};

// Bytes, with the bounds that RabbitMQ's dashboard asks for.
using SizeHistogram =
    Histogram<100, 1000, 10'000, 100'000, 1'000'000, 10'000'000, 50'000'000, 100'000'000>;
// Microseconds.
using TimeHistogram = Histogram<100, 250, 500, 1000, 2500, 5000, 10'000, 25'000, 50'000, 100'000,
                                250'000, 1'000'000, 5'000'000>;

}  // namespace leveret::server
