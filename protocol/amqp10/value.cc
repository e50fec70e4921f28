#include "protocol/amqp10/value.h"

#include <bit>

#include "protocol/big_endian.h"

namespace leveret::protocol::amqp10 {
namespace {

// Sizes and counts take one byte or four.
std::uint32_t load_size(const char* at, std::size_t bytes) {
  return bytes == 1 ? static_cast<std::uint8_t>(*at) : load_u32(at);
}

std::uint64_t load_unsigned(std::string_view bytes) {
  switch (bytes.size()) {
    case 0:
      return 0;
    case 1:
      return static_cast<std::uint8_t>(bytes.front());
    case 2:
      return load_u16(bytes.data());
    case 4:
      return load_u32(bytes.data());
    default:
      return load_u64(bytes.data());
  }
}

// REQUIRES: bytes is not empty.
std::int64_t load_signed(std::string_view bytes) {
  const std::size_t unused_bits = 64 - 8 * bytes.size();
  return static_cast<std::int64_t>(load_unsigned(bytes) << unused_bits) >> unused_bits;
}

bool is_unsigned_type(Type type) {
  return type >= Type::kUbyte && type <= Type::kUlong;
}

bool is_signed_type(Type type) {
  return type >= Type::kByte && type <= Type::kLong;
}

bool has_nested_values(Type type) {
  return type >= Type::kList;
}

// Cuts off what follows a format code.
inline bool cut_value_data(char code, std::string_view* rest, std::string_view* data) {
  const Format& format = format_of(static_cast<Code>(code));
  std::size_t bytes = format.fixed_bytes;
  if (format.size_bytes != 0) {
    if (rest->size() < format.size_bytes) return false;
    bytes = std::size_t{format.size_bytes} + load_size(rest->data(), format.size_bytes);
  }
  if (rest->size() < bytes) return false;
  *data = {rest->data(), bytes};
  rest->remove_prefix(bytes);
  return true;
}

// Cuts off one descriptor with its leading zero. The specification reserves all descriptors but
// symbols and ulongs. Any value without nested values is accepted, since its examples use strings.
bool skip_descriptor(std::string_view* rest) {
  if (rest->size() < 2) return false;
  const char code = (*rest)[1];
  const Type type = format_of(static_cast<Code>(code)).type;
  rest->remove_prefix(2);
  std::string_view ignored;
  return type != Type::kInvalid && !has_nested_values(type) && cut_value_data(code, rest, &ignored);
}

inline bool cut_constructor(std::string_view* rest, std::string_view* constructor) {
  const char* const start = rest->data();
  while (!rest->empty() && static_cast<Code>(rest->front()) == Code::kDescribed) {
    if (!skip_descriptor(rest)) return false;
  }
  if (rest->empty() || format_of(static_cast<Code>(rest->front())).type == Type::kInvalid)
    return false;
  rest->remove_prefix(1);
  *constructor = {start, static_cast<std::size_t>(rest->data() - start)};
  return true;
}

}  // namespace

bool cut_value(std::string_view* rest, Value* out) {
  std::string_view bytes = *rest;
  std::string_view constructor;
  if (!cut_constructor(&bytes, &constructor) ||
      !cut_value_data(constructor.back(), &bytes, &out->data_))
    return false;
  out->constructor_ = constructor;
  *rest = bytes;
  return true;
}

bool Items::open(const Value& compound) {
  if (compound.code() == Code::kList0) return true;
  const std::size_t count_bytes = format_of(compound.code()).size_bytes;
  rest_ = compound.payload();
  if (rest_.size() < count_bytes) return false;
  const std::uint32_t count = load_size(rest_.data(), count_bytes);
  rest_.remove_prefix(count_bytes);
  // An empty array is accepted even without a constructor.
  if (rest_.empty()) return count == 0;
  if (compound.type() == Type::kArray && !cut_constructor(&rest_, &shared_constructor_))
    return false;
  count_ = count;
  return true;
}

bool Items::take(Value* out) {
  --count_;
  if (shared_constructor_.empty()) return cut_value(&rest_, out);
  if (!cut_value_data(shared_constructor_.back(), &rest_, &out->data_)) return false;
  out->constructor_ = shared_constructor_;
  return true;
}

Value Items::next() {
  Value value;
  if (count_ > 0 && !take(&value)) count_ = 0;
  return value;
}

// The recursion is limited by kDepthMax.
class ValueValidator {
 public:
  DecodeError check(const Value& described, int depth) {
    depth += descriptor_count(described.constructor());
    if (depth > kDepthMax) return DecodeError::kTooDeep;
    const Value value = described.plain();
    if (!has_nested_values(value.type())) return DecodeError::kNone;
    Items items;
    if (!items.open(value) || (value.type() == Type::kMap && items.size() % 2 != 0))
      return DecodeError::kMalformed;
    if (!items.shared_constructor_.empty()) {
      // The descriptors of an array are visited once, and not for each element.
      depth += descriptor_count(items.shared_constructor_);
      items.shared_constructor_.remove_prefix(items.shared_constructor_.size() - 1);
      if (!admit_array(items)) return DecodeError::kTooManyElements;
    }
    return check_elements(items, depth + 1);
  }

 private:
  static int descriptor_count(std::string_view constructor) {
    int count = 0;
    while (count <= kDepthMax && skip_descriptor(&constructor)) ++count;
    return count;
  }

  static bool is_zero_width(const Items& items) {
    if (items.shared_constructor_.empty()) return false;
    const Format& format = format_of(static_cast<Code>(items.shared_constructor_.back()));
    return format.fixed_bytes == 0 && format.size_bytes == 0;
  }

  bool admit_array(const Items& items) {
    if (is_zero_width(items)) zero_width_elements_ += items.size();
    return zero_width_elements_ <= kZeroWidthElementsMax;
  }

  DecodeError check_elements(Items& items, int depth) {
    if (!items.empty() && depth > kDepthMax) return DecodeError::kTooDeep;
    if (is_zero_width(items)) items.count_ = 0;
    Value element;
    while (!items.empty()) {
      if (!items.take(&element)) return DecodeError::kMalformed;
      if (!has_nested_values(element.type())) continue;
      if (const DecodeError error = check(element, depth); error != DecodeError::kNone)
        return error;
    }
    return items.bytes().empty() ? DecodeError::kNone : DecodeError::kMalformed;
  }

  std::uint64_t zero_width_elements_ = 0;
};

DecodeError read_value(std::string_view* rest, Value* out) {
  std::string_view bytes = *rest;
  Value value;
  if (!cut_value(&bytes, &value)) return DecodeError::kMalformed;
  const DecodeError error = ValueValidator().check(value, 0);
  if (error == DecodeError::kNone) {
    *rest = bytes;
    *out = value;
  }
  return error;
}

std::string_view describe(DecodeError error) {
  switch (error) {
    case DecodeError::kNone:
      return "no error";
    case DecodeError::kMalformed:
      return "a value is malformed";
    case DecodeError::kTooDeep:
      return "a value is nested too deeply";
    case DecodeError::kTooManyElements:
      return "an array has too many elements";
  }
  return {};
}

std::string_view name_of(Type type) {
  static constexpr std::string_view kNames[] = {
      "invalid",   "null",       "boolean", "ubyte",     "ushort",   "uint",   "ulong",
      "byte",      "short",      "int",     "long",      "float",    "double", "decimal32",
      "decimal64", "decimal128", "char",    "timestamp", "uuid",     "binary", "string",
      "symbol",    "list",       "map",     "array",     "described"};
  static_assert(std::size(kNames) == static_cast<std::size_t>(Type::kDescribed) + 1);
  return kNames[static_cast<std::size_t>(type)];
}

Value Value::of(std::string_view encoded) {
  Value value;
  return cut_value(&encoded, &value) ? value : Value();
}

std::optional<bool> Value::boolean() const {
  if (type() != Type::kBoolean) return std::nullopt;
  return data_.empty() ? code() == Code::kTrue : data_.front() != 0;
}

std::optional<std::uint64_t> Value::unsigned_integer() const {
  if (is_unsigned_type(type()) || (is_signed_type(type()) && load_signed(data_) >= 0))
    return load_unsigned(data_);
  return std::nullopt;
}

std::optional<std::int64_t> Value::integer() const {
  if (is_signed_type(type())) return load_signed(data_);
  if (!is_unsigned_type(type()) || load_unsigned(data_) > INT64_MAX) return std::nullopt;
  return static_cast<std::int64_t>(load_unsigned(data_));
}

std::optional<double> Value::real() const {
  if (code() == Code::kFloat) return std::bit_cast<float>(load_u32(data_.data()));
  if (code() == Code::kDouble) return std::bit_cast<double>(load_u64(data_.data()));
  return std::nullopt;
}

std::optional<std::int64_t> Value::timestamp() const {
  if (code() != Code::kTimestamp) return std::nullopt;
  return load_signed(data_);
}

Items Value::items() const {
  Items items;
  return (type() == Type::kList || type() == Type::kArray) && items.open(*this) ? items : Items();
}

Items Value::multiple() const {
  if (is_null() || type() == Type::kList || type() == Type::kArray) return items();
  Items single;
  single.shared_constructor_ = constructor_;
  single.rest_ = data_;
  single.count_ = 1;
  return single;
}

bool Value::contains(std::string_view name) const {
  for (const Value& item : multiple()) {
    if (item.text() == name) return true;
  }
  return false;
}

Entries Value::entries() const {
  Items items;
  return type() == Type::kMap && items.open(*this) ? Entries(items) : Entries();
}

std::optional<Value> Value::find(std::string_view key) const {
  for (const Entry& entry : entries()) {
    if (entry.key.text() == key) return entry.value;
  }
  return std::nullopt;
}

Descriptor Value::descriptor() const {
  if (!is_described()) return Descriptor::kUnknown;
  if (static_cast<Code>(constructor_[1]) == Code::kSmallUlong) [[likely]]
    return static_cast<Descriptor>(static_cast<std::uint8_t>(constructor_[2]));
  const Value value = descriptor_value();
  if (const auto number = value.unsigned_integer()) return static_cast<Descriptor>(*number);
  return descriptor_named(value.text().value_or(""));
}

Value Value::descriptor_value() const {
  return of(constructor_.substr(1));
}

Value Value::inner() const {
  Value value = *this;
  if (is_described()) skip_descriptor(&value.constructor_);
  return value;
}

Value Value::plain() const {
  Value value = *this;
  value.constructor_.remove_prefix(constructor_.size() - 1);
  return value;
}

}  // namespace leveret::protocol::amqp10
