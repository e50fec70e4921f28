#pragma once

#include <cstddef>
#include <cstdint>
#include <iterator>
#include <optional>
#include <string_view>

#include "protocol/amqp10/descriptors.h"
#include "protocol/amqp10/format_codes.h"

// Views of encoded AMQP 1.0 values. They allocate nothing, and are valid as long as their bytes.
// They stay within those bytes even if the bytes are malformed.
namespace leveret::protocol::amqp10 {

// The number of lists, maps, arrays and descriptors that may enclose a value.
inline constexpr int kDepthMax = 64;
// An array of nulls, for example, needs no bytes for its elements. This limits the sum of such
// elements in one value. The number of all other elements is limited by the size of the input.
inline constexpr std::uint32_t kZeroWidthElementsMax = 4096;

enum class DecodeError : std::uint8_t {
  kNone,
  kMalformed,  // an unknown format code, or a size or count that does not match the content
  kTooDeep,
  kTooManyElements,
};
// A phrase for the description of an error, such as "a value is nested too deeply".
std::string_view describe(DecodeError error);
// The name in the specification, such as "ulong".
std::string_view name_of(Type type);

class Items;
class Entries;

// The default is null. An accessor returns nothing if the value has another type. A described
// value has the type kDescribed, so call inner() or plain() first.
class Value {
 public:
  Value() = default;
  // The first value of bytes that were validated earlier or come from a Writer; null if there is
  // none.
  static Value of(std::string_view encoded);

  Code code() const { return static_cast<Code>(constructor_.front()); }
  Type type() const { return format_of(code()).type; }
  bool is_null() const { return code() == Code::kNull; }
  bool is_described() const { return code() == Code::kDescribed; }

  std::optional<bool> boolean() const;
  // These two accept all eight integer types, if the number fits the result.
  std::optional<std::uint64_t> unsigned_integer() const;
  std::optional<std::int64_t> integer() const;
  std::optional<double> real() const;             // float or double
  std::optional<std::int64_t> timestamp() const;  // milliseconds since 1970
  std::optional<std::string_view> uuid() const { return payload_if(Type::kUuid); }
  std::optional<std::string_view> binary() const { return payload_if(Type::kBinary); }
  // Strings and symbols are not checked for valid UTF-8.
  std::optional<std::string_view> string() const { return payload_if(Type::kString); }
  std::optional<std::string_view> symbol() const { return payload_if(Type::kSymbol); }
  std::optional<std::string_view> text() const {
    return type() == Type::kString ? string() : symbol();
  }

  // The elements of a list or an array.
  Items items() const;
  // The values of a "multiple" field, which is null, one value, or an array. A list is accepted.
  Items multiple() const;
  // Whether multiple() includes this symbol or string.
  bool contains(std::string_view name) const;
  // The entries of a map.
  Entries entries() const;
  // The first entry of a map whose key is this symbol or string.
  std::optional<Value> find(std::string_view key) const;
  // Like find(), but a missing entry is null.
  Value get(std::string_view key) const { return find(key).value_or(Value()); }

  // A symbolic descriptor is translated to its number.
  Descriptor descriptor() const;
  // The descriptor as it was sent, or null.
  Value descriptor_value() const;
  // The value without its first descriptor, and without all of them. It need not have any.
  Value inner() const;
  Value plain() const;

  // The encoding has two parts: the descriptors with the format code, and the rest.
  std::string_view constructor() const { return constructor_; }
  std::string_view data() const { return data_; }
  // data() without the leading size.
  std::string_view payload() const {
    std::string_view bytes = data_;
    bytes.remove_prefix(format_of(static_cast<Code>(constructor_.back())).size_bytes);
    return bytes;
  }
  // REQUIRES: the value is not an element of an array, since those share one constructor.
  // Writer::value() copies any value.
  std::string_view encoded() const {
    return {constructor_.data(), constructor_.size() + data_.size()};
  }

 private:
  friend class Items;
  friend bool cut_value(std::string_view* rest, Value* out);

  std::optional<std::string_view> payload_if(Type wanted) const {
    return type() == wanted ? std::optional(payload()) : std::nullopt;
  }

  static constexpr char kNullCode = static_cast<char>(Code::kNull);
  std::string_view constructor_{&kNullCode, 1};
  std::string_view data_;
};

// Cuts one value off the front of *rest and validates all that it contains, in linear time.
// After an error, *rest is unchanged.
[[nodiscard]] DecodeError read_value(std::string_view* rest, Value* out);
// The same for bytes that were validated earlier: it does not look into lists, maps and arrays.
// Returns false at the end of *rest or at malformed bytes.
[[nodiscard]] bool cut_value(std::string_view* rest, Value* out);

// Lets a range-based for loop run over a copy of Items or Entries.
template <typename Cursor, typename Element>
class CursorIterator {
 public:
  explicit CursorIterator(const Cursor& cursor) : cursor_(cursor) { ++*this; }
  const Element& operator*() const { return element_; }
  CursorIterator& operator++() {
    done_ = cursor_.empty();
    element_ = cursor_.next();
    return *this;
  }
  bool operator==(std::default_sentinel_t) const { return done_; }

 private:
  Cursor cursor_;
  Element element_;
  bool done_ = false;
};

// The elements that have not been taken yet.
class Items {
 public:
  Items() = default;
  std::uint32_t size() const { return count_; }
  bool empty() const { return count_ == 0; }
  // Takes one element. After the last one it returns null, which suits omitted trailing fields.
  Value next();
  // Their encoding. For an array, it lacks the constructor.
  std::string_view bytes() const { return rest_; }

  CursorIterator<Items, Value> begin() const { return CursorIterator<Items, Value>(*this); }
  std::default_sentinel_t end() const { return {}; }

 private:
  friend class Value;
  friend class ValueValidator;

  // Both return false at malformed bytes.
  bool open(const Value& compound);
  bool take(Value* out);

  std::string_view shared_constructor_;  // empty for a list or map
  std::string_view rest_;
  std::uint32_t count_ = 0;
};

struct Entry {
  Value key;
  Value value;
};

// The entries that have not been taken yet. Keys may repeat.
class Entries {
 public:
  Entries() = default;
  explicit Entries(const Items& keys_and_values) : items_(keys_and_values) {}
  std::uint32_t size() const { return items_.size() / 2; }
  bool empty() const { return size() == 0; }
  Entry next() { return {items_.next(), items_.next()}; }
  std::string_view bytes() const { return items_.bytes(); }

  CursorIterator<Entries, Entry> begin() const { return CursorIterator<Entries, Entry>(*this); }
  std::default_sentinel_t end() const { return {}; }

 private:
  Items items_;
};

}  // namespace leveret::protocol::amqp10
