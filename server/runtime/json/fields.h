#pragma once

#include <cstdint>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "protocol/field_table.h"

namespace leveret::server {

// The fields of a JSON object, read as leniently as RabbitMQ does: numbers and booleans may come as
// text, an empty list stands for an empty object, and null for a field that is not there. All
// functions throw std::invalid_argument, which names the key.
//
// The object is kept as a field table, so that arguments and headers are ready for use.
class JsonFields {
 public:
  JsonFields() = default;
  // An empty text is read as {}. See table_of_json() for what is refused.
  static JsonFields parse(std::string_view text);

  bool has(std::string_view key) const { return find(key).has_value(); }
  // The result is valid as long as this object.
  std::optional<protocol::FieldValue> find(std::string_view key) const;
  protocol::FieldValue get(std::string_view key) const { return all().get(key); }
  protocol::FieldValue require(std::string_view key) const;
  protocol::FieldTable all() const { return protocol::FieldTable(table_); }

  std::string text(std::string_view key) const;
  std::string text_or(std::string_view key, std::string_view otherwise = "") const;
  // Reads a text of at most 255 bytes.
  std::string name(std::string_view key) const;
  std::string name_or(std::string_view key, std::string_view otherwise = "") const;
  std::int64_t integer(std::string_view key) const;
  // Reads an integer from 0 to `most`.
  std::uint64_t count_or(std::string_view key, std::uint64_t otherwise,
                         std::uint64_t most = INT64_MAX) const;

  // These return false or an empty value if the field is missing.
  bool flag(std::string_view key) const;
  // Returns the entries of an encoded field table. A list of [key, value] pairs is accepted too.
  std::string table(std::string_view key) const;
  JsonFields object(std::string_view key) const { return JsonFields(table(key)); }
  std::vector<JsonFields> objects(std::string_view key) const;
  // Reads a list of texts, or one text with `separators` between the words.
  std::vector<std::string> words(std::string_view key, std::string_view separators = ", ") const;

 private:
  explicit JsonFields(std::string table) : table_(std::move(table)) {}

  std::string table_;
};

}  // namespace leveret::server
