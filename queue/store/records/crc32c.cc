#include "queue/store/records/crc32c.h"

#include <array>
#include <cstring>

#if defined(__x86_64__)
#include <nmmintrin.h>
#define LEVERET_CRC32C_TARGET __attribute__((target("sse4.2")))
#elif defined(__aarch64__)
#include <sys/auxv.h>
#if defined(__clang__)
#define LEVERET_CRC32C_TARGET __attribute__((target("crc")))
#else
#include <arm_acle.h>
#define LEVERET_CRC32C_TARGET __attribute__((target("+crc")))
#endif
#endif

#include <boost/crc.hpp>

namespace leveret::queue::store {
namespace {

constexpr std::uint32_t kPolynomial = 0x1EDC6F41;

constexpr std::uint32_t reflect(std::uint32_t value) {
  std::uint32_t result = 0;
  for (int bit = 0; bit < 32; ++bit, value >>= 1) result = result << 1 | (value & 1);
  return result;
}

#if defined(LEVERET_CRC32C_TARGET)

#if defined(__x86_64__)
bool detect_instruction() {
  return __builtin_cpu_supports("sse4.2") != 0;
}
LEVERET_CRC32C_TARGET inline std::uint32_t step8(std::uint32_t crc, std::uint64_t bytes) {
  return static_cast<std::uint32_t>(_mm_crc32_u64(crc, bytes));
}
LEVERET_CRC32C_TARGET inline std::uint32_t step1(std::uint32_t crc, unsigned char byte) {
  return _mm_crc32_u8(crc, byte);
}
#else
bool detect_instruction() {
  constexpr unsigned long kHwcapCrc32 = 1UL << 7;
  return (getauxval(AT_HWCAP) & kHwcapCrc32) != 0;
}
#if defined(__clang__)
LEVERET_CRC32C_TARGET inline std::uint32_t step8(std::uint32_t crc, std::uint64_t bytes) {
  return __builtin_arm_crc32cd(crc, bytes);
}
LEVERET_CRC32C_TARGET inline std::uint32_t step1(std::uint32_t crc, unsigned char byte) {
  return __builtin_arm_crc32cb(crc, byte);
}
#else
LEVERET_CRC32C_TARGET inline std::uint32_t step8(std::uint32_t crc, std::uint64_t bytes) {
  return __crc32cd(crc, bytes);
}
LEVERET_CRC32C_TARGET inline std::uint32_t step1(std::uint32_t crc, unsigned char byte) {
  return __crc32cb(crc, byte);
}
#endif
#endif

// The instruction takes one cycle but gives its result after three: three streams over neighbouring
// pieces keep it busy. Three pieces of this size are most of 1 KiB.
constexpr std::size_t kPiece = 336;
static_assert(kPiece % 8 == 0);

// What kPiece zero bytes make of a checksum, by each of its four bytes. They are XORed together,
// since a CRC is linear.
using ShiftTable = std::array<std::array<std::uint32_t, 256>, 4>;

constexpr ShiftTable make_shift_table() {
  constexpr std::uint32_t kReflected = reflect(kPolynomial);
  std::array<std::uint32_t, 32> of_bit{};
  for (std::size_t bit = 0; bit < of_bit.size(); ++bit) {
    std::uint32_t crc = std::uint32_t{1} << bit;
    for (std::size_t i = 0; i < kPiece * 8; ++i) crc = crc >> 1 ^ ((crc & 1) * kReflected);
    of_bit[bit] = crc;
  }
  ShiftTable table{};
  for (std::size_t byte = 0; byte < 4; ++byte) {
    for (std::size_t value = 0; value < 256; ++value) {
      for (std::size_t bit = 0; bit < 8; ++bit) {
        if ((value >> bit & 1) != 0) table[byte][value] ^= of_bit[byte * 8 + bit];
      }
    }
  }
  return table;
}

constexpr ShiftTable kShift = make_shift_table();

std::uint32_t shift_by_piece(std::uint32_t crc) {
  return kShift[0][crc & 0xFF] ^ kShift[1][crc >> 8 & 0xFF] ^ kShift[2][crc >> 16 & 0xFF] ^
         kShift[3][crc >> 24];
}

std::uint64_t load8(const unsigned char* at) {
  std::uint64_t value = 0;
  std::memcpy(&value, at, sizeof(value));
  return value;
}

LEVERET_CRC32C_TARGET std::uint32_t by_instruction(std::uint32_t seed, const void* data,
                                                   std::size_t size) {
  const auto* at = static_cast<const unsigned char*>(data);
  std::uint32_t crc = ~seed;
  for (; size >= 3 * kPiece; at += 3 * kPiece, size -= 3 * kPiece) {
    std::uint32_t second = 0;
    std::uint32_t third = 0;
    for (std::size_t i = 0; i < kPiece; i += 8) {
      crc = step8(crc, load8(at + i));
      second = step8(second, load8(at + kPiece + i));
      third = step8(third, load8(at + 2 * kPiece + i));
    }
    crc = shift_by_piece(shift_by_piece(crc) ^ second) ^ third;
  }
  for (; size >= 8; at += 8, size -= 8) crc = step8(crc, load8(at));
  for (; size > 0; ++at, --size) crc = step1(crc, *at);
  return ~crc;
}

#else

bool detect_instruction() {
  return false;
}
std::uint32_t by_instruction(std::uint32_t seed, const void* data, std::size_t size) {
  return crc32c_by_table(seed, data, size);
}

#endif

const bool kHasInstruction = detect_instruction();

}  // namespace

std::uint32_t crc32c(std::uint32_t seed, const void* data, std::size_t size) {
  return kHasInstruction ? by_instruction(seed, data, size) : crc32c_by_table(seed, data, size);
}

std::uint32_t crc32c_by_table(std::uint32_t seed, const void* data, std::size_t size) {
  // Boost takes the state to go on from in the order of bits that the polynomial is written in.
  boost::crc_optimal<32, kPolynomial, 0, 0xFFFFFFFF, true, true> crc(reflect(~seed));
  crc.process_bytes(data, size);
  return crc.checksum();
}

}  // namespace leveret::queue::store
