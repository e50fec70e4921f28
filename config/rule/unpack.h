#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "config/rule/value.h"

namespace leveret::config::rule {

// One field of a binary struct, for UNPACK. It has the size of an integer constant, in which a
// parsed rule keeps it.
struct PackedFormat {
  enum class Type : std::uint16_t { kSigned, kUnsigned, kFloat, kBoolean, kText };
  enum class Order : std::uint16_t { kLittleEndian, kBigEndian };

  // Reads a format of Python's module struct that has one value, such as <i or 8s. The native
  // order and sizes are those of x86-64 on every machine.
  static std::optional<PackedFormat> parse(std::string_view text);

  // Reads the front of `data`, and returns NULL if that is too short. Text ends at its first NUL,
  // and points into `data`.
  Value read(std::string_view data) const;

  Type type;
  Order order;
  std::uint32_t bytes;
};

}  // namespace leveret::config::rule
