#include "protocol/amqp10/writer.h"

#include <algorithm>
#include <bit>
#include <cstring>
#include <utility>

#include "protocol/base/assert.h"
#include "protocol/big_endian.h"

namespace leveret::protocol::amqp10 {
namespace {

// The code, size and count of a compound.
constexpr std::size_t kNarrowCompoundHeader = 3;
constexpr std::size_t kWideCompoundHeader = 9;

// From a code with a size of one byte to the code with four.
Code widened(Code narrow) {
  return static_cast<Code>(static_cast<std::uint8_t>(narrow) | 0x10);
}

// The narrowest code that suits all elements. Among the codes of one type, a higher one is wider.
// Codes without a payload are avoided, because they stand for one particular value.
Code common_element_code(std::string_view elements, Type type) {
  if (type == Type::kNull) return Code::kNull;
  const auto narrowest = std::find_if(kFormats.begin(), kFormats.end(), [&](const Format& format) {
    return format.type == type && format.fixed_bytes + format.size_bytes > 0;
  });
  LEVERET_ASSERT(narrowest != kFormats.end());
  auto code = static_cast<Code>(narrowest - kFormats.begin());
  for (Value element; cut_value(&elements, &element);) {
    LEVERET_ASSERT(element.type() == type);
    code = std::max(code, element.code());
  }
  return code;
}

void append_big_endian(std::string& out, std::uint64_t number, std::size_t bytes) {
  char all[sizeof number];
  store_u64(all, number);
  out.append(all + sizeof all - bytes, bytes);
}

// Appends the data that an element has under a wider code of its type.
void append_widened(std::string& out, const Value& element, const Format& format) {
  if (format.size_bytes == 0) {
    const std::int64_t number = element.integer().value_or(element.code() == Code::kTrue);
    return append_big_endian(out, static_cast<std::uint64_t>(number), format.fixed_bytes);
  }
  std::string_view payload = element.payload();
  if (element.text() || element.binary()) {
    append_big_endian(out, payload.size(), format.size_bytes);
  } else {
    std::uint8_t count = 0;
    if (!payload.empty()) {
      count = static_cast<std::uint8_t>(payload.front());
      payload.remove_prefix(1);
    }
    append_big_endian(out, format.size_bytes + payload.size(), format.size_bytes);
    append_big_endian(out, count, format.size_bytes);
  }
  out.append(payload);
}

}  // namespace

char* Writer::extend(std::size_t bytes) {
  if (buffer_ == nullptr) {
    string_->append(bytes, '\0');
    return string_->data() + string_->size() - bytes;
  }
  char* const at = buffer_->prepare(bytes);
  buffer_->commit(bytes);
  return at;
}

void Writer::append(std::string_view bytes) {
  if (buffer_ != nullptr) return buffer_->append(bytes);
  string_->append(bytes);
}

void Writer::truncate(std::size_t bytes) {
  if (buffer_ != nullptr) return buffer_->truncate(bytes);
  string_->resize(bytes);
}

char* Writer::start_value(Code code, std::size_t bytes) {
  ++count_;
  trailing_nulls_ = code == Code::kNull && !follows_descriptor_ ? trailing_nulls_ + 1 : 0;
  follows_descriptor_ = false;
  char* const at = extend(1 + bytes);
  *at = static_cast<char>(code);
  return at + 1;
}

void Writer::start_sized(Code narrow, std::size_t bytes) {
  if (bytes <= UINT8_MAX) {
    *start_value(narrow, 1) = static_cast<char>(bytes);
  } else {
    store_u32(start_value(widened(narrow), 4), static_cast<std::uint32_t>(bytes));
  }
}

Writer& Writer::null() {
  start_value(Code::kNull, 0);
  return *this;
}

Writer& Writer::boolean(bool v) {
  start_value(v ? Code::kTrue : Code::kFalse, 0);
  return *this;
}

Writer& Writer::uint8(std::uint8_t v) {
  *start_value(Code::kUbyte, 1) = static_cast<char>(v);
  return *this;
}

Writer& Writer::uint16(std::uint16_t v) {
  store_u16(start_value(Code::kUshort, 2), v);
  return *this;
}

Writer& Writer::uint32(std::uint32_t v) {
  if (v == 0) {
    start_value(Code::kUint0, 0);
  } else if (v <= UINT8_MAX) {
    *start_value(Code::kSmallUint, 1) = static_cast<char>(v);
  } else {
    store_u32(start_value(Code::kUint, 4), v);
  }
  return *this;
}

Writer& Writer::uint64(std::uint64_t v) {
  if (v == 0) {
    start_value(Code::kUlong0, 0);
  } else if (v <= UINT8_MAX) {
    *start_value(Code::kSmallUlong, 1) = static_cast<char>(v);
  } else {
    store_u64(start_value(Code::kUlong, 8), v);
  }
  return *this;
}

Writer& Writer::int8(std::int8_t v) {
  *start_value(Code::kByte, 1) = static_cast<char>(v);
  return *this;
}

Writer& Writer::int16(std::int16_t v) {
  store_u16(start_value(Code::kShort, 2), static_cast<std::uint16_t>(v));
  return *this;
}

Writer& Writer::int32(std::int32_t v) {
  if (std::in_range<std::int8_t>(v)) {
    *start_value(Code::kSmallInt, 1) = static_cast<char>(v);
  } else {
    store_u32(start_value(Code::kInt, 4), static_cast<std::uint32_t>(v));
  }
  return *this;
}

Writer& Writer::int64(std::int64_t v) {
  if (std::in_range<std::int8_t>(v)) {
    *start_value(Code::kSmallLong, 1) = static_cast<char>(v);
  } else {
    store_u64(start_value(Code::kLong, 8), static_cast<std::uint64_t>(v));
  }
  return *this;
}

Writer& Writer::float32(float v) {
  store_u32(start_value(Code::kFloat, 4), std::bit_cast<std::uint32_t>(v));
  return *this;
}

Writer& Writer::float64(double v) {
  store_u64(start_value(Code::kDouble, 8), std::bit_cast<std::uint64_t>(v));
  return *this;
}

Writer& Writer::timestamp(std::int64_t ms) {
  store_u64(start_value(Code::kTimestamp, 8), static_cast<std::uint64_t>(ms));
  return *this;
}

Writer& Writer::fixed(Code code, std::string_view payload) {
  LEVERET_ASSERT(payload.size() == format_of(code).fixed_bytes);
  start_value(code, 0);
  append(payload);
  return *this;
}

Writer& Writer::binary(std::string_view v) {
  start_sized(Code::kBinary8, v.size());
  append(v);
  return *this;
}

Writer& Writer::string(std::string_view v) {
  start_sized(Code::kString8, v.size());
  append(v);
  return *this;
}

Writer& Writer::symbol(std::string_view v) {
  start_sized(Code::kSymbol8, v.size());
  append(v);
  return *this;
}

Writer& Writer::binary_header(std::size_t size) {
  start_sized(Code::kBinary8, size);
  return *this;
}

Writer& Writer::described(Descriptor descriptor) {
  *extend(1) = static_cast<char>(Code::kDescribed);
  uint64(static_cast<std::uint64_t>(descriptor));
  --count_;
  follows_descriptor_ = true;
  return *this;
}

Writer& Writer::described(std::string_view name) {
  *extend(1) = static_cast<char>(Code::kDescribed);
  symbol(name);
  --count_;
  follows_descriptor_ = true;
  return *this;
}

Writer& Writer::value(const Value& v) {
  start_value(v.code(), 0);
  append(v.constructor().substr(1));
  append(v.data());
  return *this;
}

Writer& Writer::raw(std::string_view encoded, std::uint32_t count) {
  append(encoded);
  count_ += count;
  trailing_nulls_ = 0;
  follows_descriptor_ = false;
  return *this;
}

// Most compounds are small, so each begins with the narrow header, and end() widens it if needed.
Writer::Compound Writer::begin(Code narrow) {
  const std::size_t start = size();
  start_value(narrow, kNarrowCompoundHeader - 1);
  return {.start = start, .outer_count = std::exchange(count_, 0)};
}

Writer::Compound Writer::begin_list() {
  return begin(Code::kList8);
}

Writer::Compound Writer::begin_fields(Descriptor descriptor) {
  Compound list = described(descriptor).begin_list();
  list.omits_trailing_nulls = true;
  return list;
}

Writer::Compound Writer::begin_map() {
  return begin(Code::kMap8);
}

Writer::Compound Writer::begin_array(Type element_type) {
  Compound array = begin(Code::kArray8);
  array.element_type = element_type;
  return array;
}

// Rewrites the values from `start` on as the content of an array.
void Writer::share_constructor(std::size_t start, Type element_type) {
  std::string_view elements(data() + start, size() - start);
  const Code code = common_element_code(elements, element_type);
  std::string content(1, static_cast<char>(code));
  for (Value element; cut_value(&elements, &element);) {
    if (element.code() == code) {
      content.append(element.data());
    } else {
      append_widened(content, element, format_of(code));
    }
  }
  truncate(start);
  append(content);
}

Writer& Writer::end(const Compound& compound) {
  const std::size_t content_start = compound.start + kNarrowCompoundHeader;
  if (compound.omits_trailing_nulls) {
    truncate(size() - trailing_nulls_);
    count_ -= trailing_nulls_;
  } else if (compound.element_type != Type::kInvalid) {
    share_constructor(content_start, compound.element_type);
  }
  const std::size_t bytes = size() - content_start;
  char* header = data() + compound.start;
  const auto code = static_cast<Code>(*header);
  if (count_ == 0 && code == Code::kList8) {
    *header = static_cast<char>(Code::kList0);
    truncate(compound.start + 1);
  } else if (bytes < UINT8_MAX && count_ <= UINT8_MAX) {
    header[1] = static_cast<char>(bytes + 1);
    header[2] = static_cast<char>(count_);
  } else {
    extend(kWideCompoundHeader - kNarrowCompoundHeader);
    header = data() + compound.start;
    std::memmove(header + kWideCompoundHeader, header + kNarrowCompoundHeader, bytes);
    *header = static_cast<char>(widened(code));
    store_u32(store_u32(header + 1, static_cast<std::uint32_t>(bytes + 4)), count_);
  }
  count_ = compound.outer_count;
  trailing_nulls_ = 0;
  return *this;
}

}  // namespace leveret::protocol::amqp10
