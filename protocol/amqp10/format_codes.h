#pragma once

#include <array>
#include <cstdint>
#include <initializer_list>

// The types of AMQP 1.0 and the format codes that introduce their encodings (section 1.6).
namespace leveret::protocol::amqp10 {

// The order matters: integers are tested by range, and types with nested values come last.
enum class Type : std::uint8_t {
  kInvalid,
  kNull,
  kBoolean,
  kUbyte,
  kUshort,
  kUint,
  kUlong,
  kByte,
  kShort,
  kInt,
  kLong,
  kFloat,
  kDouble,
  kDecimal32,
  kDecimal64,
  kDecimal128,
  kChar,
  kTimestamp,
  kUuid,
  kBinary,
  kString,
  kSymbol,
  kList,
  kMap,
  kArray,
  kDescribed,
};

enum class Code : std::uint8_t {
  kDescribed = 0x00,
  kNull = 0x40,
  kTrue = 0x41,
  kFalse = 0x42,
  kUint0 = 0x43,
  kUlong0 = 0x44,
  kList0 = 0x45,
  kUbyte = 0x50,
  kByte = 0x51,
  kSmallUint = 0x52,
  kSmallUlong = 0x53,
  kSmallInt = 0x54,
  kSmallLong = 0x55,
  kBoolean = 0x56,
  kUshort = 0x60,
  kShort = 0x61,
  kUint = 0x70,
  kInt = 0x71,
  kFloat = 0x72,
  kChar = 0x73,
  kDecimal32 = 0x74,
  kUlong = 0x80,
  kLong = 0x81,
  kDouble = 0x82,
  kTimestamp = 0x83,
  kDecimal64 = 0x84,
  kDecimal128 = 0x94,
  kUuid = 0x98,
  kBinary8 = 0xa0,
  kString8 = 0xa1,
  kSymbol8 = 0xa3,
  kBinary32 = 0xb0,
  kString32 = 0xb1,
  kSymbol32 = 0xb3,
  kList8 = 0xc0,
  kMap8 = 0xc1,
  kList32 = 0xd0,
  kMap32 = 0xd1,
  kArray8 = 0xe0,
  kArray32 = 0xf0,
};

struct Format {
  Type type = Type::kInvalid;
  // One of these is zero: a payload has a fixed width, or it follows its size.
  std::uint8_t fixed_bytes = 0;
  std::uint8_t size_bytes = 0;
};

inline constexpr std::array<Format, 256> kFormats = [] {
  // The upper four bits of a code determine its layout.
  constexpr std::array<std::uint8_t, 16> kFixedBytes = {0, 0, 0, 0, 0, 1, 2, 4, 8, 16};
  constexpr std::array<std::uint8_t, 16> kSizeBytes = {0, 0, 0, 0, 0, 0, 0, 0,
                                                       0, 0, 1, 4, 1, 4, 1, 4};
  std::array<Format, 256> formats{};
  const auto add = [&](Type type, std::initializer_list<Code> codes) {
    for (const Code code : codes) {
      const auto index = static_cast<unsigned>(code);
      formats[index] = {type, kFixedBytes[index >> 4], kSizeBytes[index >> 4]};
    }
  };
  add(Type::kDescribed, {Code::kDescribed});
  add(Type::kNull, {Code::kNull});
  add(Type::kBoolean, {Code::kTrue, Code::kFalse, Code::kBoolean});
  add(Type::kUint, {Code::kUint0, Code::kSmallUint, Code::kUint});
  add(Type::kUlong, {Code::kUlong0, Code::kSmallUlong, Code::kUlong});
  add(Type::kList, {Code::kList0, Code::kList8, Code::kList32});
  add(Type::kUbyte, {Code::kUbyte});
  add(Type::kByte, {Code::kByte});
  add(Type::kInt, {Code::kSmallInt, Code::kInt});
  add(Type::kLong, {Code::kSmallLong, Code::kLong});
  add(Type::kUshort, {Code::kUshort});
  add(Type::kShort, {Code::kShort});
  add(Type::kFloat, {Code::kFloat});
  add(Type::kChar, {Code::kChar});
  add(Type::kDecimal32, {Code::kDecimal32});
  add(Type::kDouble, {Code::kDouble});
  add(Type::kTimestamp, {Code::kTimestamp});
  add(Type::kDecimal64, {Code::kDecimal64});
  add(Type::kDecimal128, {Code::kDecimal128});
  add(Type::kUuid, {Code::kUuid});
  add(Type::kBinary, {Code::kBinary8, Code::kBinary32});
  add(Type::kString, {Code::kString8, Code::kString32});
  add(Type::kSymbol, {Code::kSymbol8, Code::kSymbol32});
  add(Type::kMap, {Code::kMap8, Code::kMap32});
  add(Type::kArray, {Code::kArray8, Code::kArray32});
  return formats;
}();

inline const Format& format_of(Code code) {
  return kFormats[static_cast<std::uint8_t>(code)];
}

}  // namespace leveret::protocol::amqp10
