#pragma once

#include <concepts>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "protocol/field_table.h"

namespace leveret::server {

// The fields that a client has asked for, such as "a,b.c", as a tree. A leaf selects everything
// below it.
struct JsonColumns {
  static JsonColumns parse(std::string_view list);

  std::map<std::string, JsonColumns, std::less<>> below;
};

// Writes JSON directly as text, and omits the fields that `columns` does not select. Bytes that are
// not UTF-8 become U+FFFD.
class JsonWriter {
 public:
  // `columns` must outlive the writer. Null selects all fields.
  explicit JsonWriter(const JsonColumns* columns = nullptr) : columns_(columns) {}

  template <typename Value>
  JsonWriter& field(std::string_view name, const Value& content) {
    return member(name, [&] { value(content); });
  }
  // The callback writes the fields of the object, or the items of the array.
  template <typename Write>
  JsonWriter& object(std::string_view name, Write write) {
    return member(name, [&] { object(write); });
  }
  template <typename Write>
  JsonWriter& array(std::string_view name, Write write) {
    return member(name, [&] { array(write); });
  }
  // An array with an object for each item, whose fields write(item) writes.
  template <typename Items, typename Write>
  JsonWriter& objects(std::string_view name, const Items& items, Write write) {
    return array(name, [&] {
      for (const auto& item : items) object([&] { write(item); });
    });
  }
  template <typename Write>
  void object(Write write) {
    open('{');
    write();
    text_ += '}';
  }
  template <typename Write>
  void array(Write write) {
    open('[');
    write();
    text_ += ']';
  }

  // Text that is JSON already.
  struct Raw {
    std::string_view text;
  };
  void value(Raw raw);
  void value(std::nullptr_t) { value(Raw{"null"}); }
  void value(bool truth) { value(Raw{truth ? "true" : "false"}); }
  void value(double number);
  void value(std::int64_t number);
  void value(std::integral auto number) { value(static_cast<std::int64_t>(number)); }
  void value(std::string_view text);
  void value(const char* text) { value(std::string_view(text)); }
  void value(protocol::FieldTable table);
  void value(const protocol::FieldValue& content);
  template <typename Value>
  void value(const std::optional<Value>& content) {
    content ? value(*content) : value(nullptr);
  }
  template <typename Value>
  void value(const std::vector<Value>& items) {
    array([&] {
      for (const Value& item : items) value(item);
    });
  }

  void reserve(std::size_t bytes) { text_.reserve(bytes); }
  std::size_t size() const { return text_.size(); }
  std::string take() { return std::move(text_); }

 private:
  template <typename Write>
  JsonWriter& member(std::string_view name, Write write) {
    const JsonColumns* outer = columns_;
    if (enter(name)) write();
    columns_ = outer;
    return *this;
  }
  // Returns false if the field is not selected.
  bool enter(std::string_view name);
  void separate();
  void open(char bracket);

  const JsonColumns* columns_;
  std::string text_;
};

inline constexpr JsonWriter::Raw kEmptyArray{"[]"};
inline constexpr JsonWriter::Raw kEmptyObject{"{}"};

template <typename Value>
std::string to_json(const Value& value) {
  JsonWriter out;
  out.value(value);
  return out.take();
}

// The text of the object whose fields write() writes.
std::string json_object(const std::function<void(JsonWriter&)>& write,
                        const JsonColumns* columns = nullptr);

}  // namespace leveret::server
