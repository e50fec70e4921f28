#pragma once

#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <string>
#include <string_view>

#include "protocol/amqp10/value.h"
#include "protocol/base/buffer.h"

namespace leveret::protocol::amqp10 {

// Appends AMQP 1.0 values in their smallest encodings, and counts the elements of compounds:
//
//   const auto map = writer.begin_map();
//   writer.symbol("paired").boolean(true);
//   writer.end(map);
//
// The output is complete whenever no compound is open, and others may append to it then.
// REQUIRES: no argument points into the output, and every value is smaller than 4 GiB.
class Writer {
 public:
  // An open list, map or array. Only the writer uses the members.
  struct [[nodiscard]] Compound {
    std::size_t start = 0;
    std::uint32_t outer_count = 0;
    Type element_type = Type::kInvalid;
    bool omits_trailing_nulls = false;
  };

  explicit Writer(Buffer& out) : buffer_(&out) {}
  explicit Writer(std::string& out) : string_(&out) {}
  Writer(const Writer&) = delete;
  Writer& operator=(const Writer&) = delete;

  Writer& null();
  Writer& boolean(bool v);
  Writer& uint8(std::uint8_t v);
  Writer& uint16(std::uint16_t v);
  Writer& uint32(std::uint32_t v);
  Writer& uint64(std::uint64_t v);
  Writer& int8(std::int8_t v);
  Writer& int16(std::int16_t v);
  Writer& int32(std::int32_t v);
  Writer& int64(std::int64_t v);
  Writer& float32(float v);
  Writer& float64(double v);
  Writer& timestamp(std::int64_t ms);
  // REQUIRES: the payload has the width of the code. This also writes chars and decimals.
  Writer& fixed(Code code, std::string_view payload);
  Writer& uuid(std::string_view bytes) { return fixed(Code::kUuid, bytes); }
  Writer& binary(std::string_view v);
  Writer& string(std::string_view v);
  Writer& symbol(std::string_view v);
  // The start of a binary whose bytes the caller sends next. REQUIRES: no compound is open.
  Writer& binary_header(std::size_t size);
  // An array of symbols, for a "multiple" field.
  template <typename Range = std::initializer_list<std::string_view>>
  Writer& symbols(const Range& names) {
    const Compound array = begin_array(Type::kSymbol);
    for (const auto& name : names) symbol(name);
    return end(array);
  }

  // These describe the value that is written next.
  Writer& described(Descriptor descriptor);
  Writer& described(std::string_view name);

  // These copy byte for byte. `encoded` holds `count` values; a map entry counts as two.
  Writer& value(const Value& v);
  Writer& raw(std::string_view encoded, std::uint32_t count = 1);

  Compound begin_list();
  // A described list. end() omits its trailing nulls.
  Compound begin_fields(Descriptor descriptor);
  Compound begin_map();
  // The elements are written as for a list. REQUIRES: all have this type, which is not kDescribed.
  Compound begin_array(Type element_type);
  // REQUIRES: it is the innermost open compound.
  Writer& end(const Compound& compound);

 private:
  std::size_t size() const { return buffer_ != nullptr ? buffer_->size() : string_->size(); }
  char* data() { return buffer_ != nullptr ? buffer_->data() : string_->data(); }
  char* extend(std::size_t bytes);
  void append(std::string_view bytes);
  void truncate(std::size_t bytes);
  // Counts a value and writes its code. Returns where its remaining bytes belong.
  char* start_value(Code code, std::size_t bytes);
  void start_sized(Code narrow, std::size_t bytes);
  Compound begin(Code narrow);
  void share_constructor(std::size_t start, Type element_type);

  Buffer* buffer_ = nullptr;
  std::string* string_ = nullptr;
  // These two refer to the innermost open compound.
  std::uint32_t count_ = 0;
  std::uint32_t trailing_nulls_ = 0;
  bool follows_descriptor_ = false;
};

}  // namespace leveret::protocol::amqp10
