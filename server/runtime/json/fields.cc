#include "server/runtime/json/fields.h"

#include <fmt/format.h>

#include "protocol/base/words.h"
#include "protocol/limits.h"
#include "server/runtime/json/parser.h"

namespace leveret::server {
namespace {

[[noreturn]] void refuse_field(std::string_view key, std::string_view expected) {
  throw std::invalid_argument(fmt::format("{} should be {}", key, expected));
}

}  // namespace

JsonFields JsonFields::parse(std::string_view text) {
  if (text.starts_with("\xEF\xBB\xBF")) text.remove_prefix(3);
  if (text.empty()) return {};
  return JsonFields(table_of_json(text));
}

std::optional<protocol::FieldValue> JsonFields::find(std::string_view key) const {
  const auto value = all().find(key);
  return value && !value->is_void() ? value : std::nullopt;
}

protocol::FieldValue JsonFields::require(std::string_view key) const {
  const auto value = find(key);
  if (!value) throw std::invalid_argument(fmt::format("key '{}' is missing", key));
  return *value;
}

std::string JsonFields::text(std::string_view key) const {
  const auto found = require(key).string();
  if (!found) refuse_field(key, "text");
  return std::string(*found);
}

std::string JsonFields::text_or(std::string_view key, std::string_view otherwise) const {
  return has(key) ? text(key) : std::string(otherwise);
}

std::string JsonFields::name(std::string_view key) const {
  if (require(key).payload.size() > protocol::kShortStringMax)
    refuse_field(key, "at most 255 bytes long");
  return text(key);
}

std::string JsonFields::name_or(std::string_view key, std::string_view otherwise) const {
  return has(key) ? name(key) : std::string(otherwise);
}

std::int64_t JsonFields::integer(std::string_view key) const {
  const protocol::FieldValue value = require(key);
  const auto number = value.string() ? whole_number<std::int64_t>(value.payload) : value.integer();
  if (!number) refuse_field(key, "a number");
  return *number;
}

std::uint64_t JsonFields::count_or(std::string_view key, std::uint64_t otherwise,
                                   std::uint64_t most) const {
  if (!has(key)) return otherwise;
  const auto count = static_cast<std::uint64_t>(integer(key));
  if (count > most) refuse_field(key, fmt::format("a number from 0 to {}", most));
  return count;
}

bool JsonFields::flag(std::string_view key) const {
  const auto value = find(key);
  if (!value || value->boolean() == false || value->string() == "false") return false;
  if (value->boolean() != true && value->string() != "true") refuse_field(key, "true or false");
  return true;
}

std::string JsonFields::table(std::string_view key) const {
  const auto value = find(key);
  if (!value || value->table()) return std::string(value ? value->payload : "");
  if (!value->array()) refuse_field(key, "an object");
  protocol::FieldTableBuilder pairs;
  for (const protocol::FieldValue& item : protocol::FieldArray(value->payload)) {
    std::vector<protocol::FieldValue> pair;
    for (const auto& part : item.items()) pair.push_back(part);
    if (pair.size() != 2 || !pair[0].string()) refuse_field(key, "an object");
    pairs.value(pair[0].payload, pair[1]);
  }
  return pairs.take();
}

std::vector<JsonFields> JsonFields::objects(std::string_view key) const {
  std::vector<JsonFields> items;
  const auto value = find(key);
  if (!value) return items;
  if (!value->array()) refuse_field(key, "a list");
  for (const protocol::FieldValue& item : protocol::FieldArray(value->payload)) {
    const bool is_empty_list = item.array() && item.payload.empty();
    if (!item.table() && !is_empty_list) refuse_field(key, "a list of objects");
    items.push_back(JsonFields(std::string(item.payload)));
  }
  return items;
}

std::vector<std::string> JsonFields::words(std::string_view key,
                                           std::string_view separators) const {
  const auto value = find(key);
  if (!value || !value->array()) return split_words(text_or(key), separators);
  std::vector<std::string> items;
  for (const protocol::FieldValue& item : protocol::FieldArray(value->payload)) {
    if (!item.string()) refuse_field(key, "a list of texts");
    if (!item.payload.empty()) items.emplace_back(item.payload);
  }
  return items;
}

}  // namespace leveret::server
