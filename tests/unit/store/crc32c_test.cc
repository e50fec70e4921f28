#include "queue/store/records/crc32c.h"

#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>
#include <string>
#include <string_view>

namespace leveret::queue::store::crc32c_test {
namespace {

std::uint32_t crc(std::string_view data, std::uint32_t seed = 0) {
  return crc32c(seed, data.data(), data.size());
}

std::uint32_t by_table(std::string_view data, std::uint32_t seed = 0) {
  return crc32c_by_table(seed, data.data(), data.size());
}

// From RFC 3720 and the catalogue of CRCs.
TEST(Crc32c, KnownAnswers) {
  std::string rising;
  for (int i = 0; i < 32; ++i) rising += static_cast<char>(i);
  for (const auto& compute : {&crc, &by_table}) {
    EXPECT_EQ(compute("", 0), 0u);
    EXPECT_EQ(compute("123456789", 0), 0xE3069283u);
    EXPECT_EQ(compute(std::string(32, '\0'), 0), 0x8A9136AAu);
    EXPECT_EQ(compute(std::string(32, '\xFF'), 0), 0x62A8AB43u);
    EXPECT_EQ(compute(rising, 0), 0x46DD794Eu);
  }
}

TEST(Crc32c, GoesOnWhereASeedEnds) {
  EXPECT_EQ(crc("6789", crc("12345")), 0xE3069283u);
  EXPECT_EQ(by_table("6789", by_table("12345")), 0xE3069283u);
  EXPECT_EQ(crc("", 0xE3069283u), 0xE3069283u);
}

// 1008 bytes and more go through three streams.
RC_GTEST_PROP(Crc32c, InstructionAndTableAgree, ()) {
  const auto size = *rc::gen::inRange<std::size_t>(0, 5000);
  const auto data = *rc::gen::container<std::string>(size, rc::gen::arbitrary<char>());
  const auto seed = *rc::gen::arbitrary<std::uint32_t>();
  const auto from = *rc::gen::inRange<std::size_t>(0, size + 1);
  const auto tail = std::string_view(data).substr(from);
  RC_ASSERT(crc(data, seed) == by_table(data, seed));
  RC_ASSERT(crc(tail, seed) == by_table(tail, seed));
  RC_ASSERT(crc(tail, crc(std::string_view(data).substr(0, from), seed)) == crc(data, seed));
}

TEST(Crc32c, EachLengthAgreesAtEachAlignment) {
  std::string data;
  for (int i = 0; i < 2200; ++i) data += static_cast<char>(i * 37 + i / 256);
  for (std::size_t from = 0; from < 8; ++from) {
    for (std::size_t size = 0; size + from <= data.size(); size += size < 70 ? 1 : 61) {
      const auto part = std::string_view(data).substr(from, size);
      ASSERT_EQ(crc(part), by_table(part)) << size << " bytes from " << from;
    }
  }
}

}  // namespace
}  // namespace leveret::queue::store::crc32c_test
