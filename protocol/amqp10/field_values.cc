#include "protocol/amqp10/field_values.h"

#include <algorithm>
#include <cmath>
#include <cstdint>
#include <optional>

#include "protocol/big_endian.h"
#include "protocol/limits.h"
#include "protocol/utf8.h"

namespace leveret::protocol::amqp10 {
namespace {

// Leaves room for the section or performative that encloses a converted value.
constexpr int kConvertedDepthMax = kDepthMax - 8;

FieldValue integer_as_field(char type, std::int64_t number, std::size_t bytes,
                            std::string& storage) {
  storage.resize(sizeof number);
  store_u64(storage.data(), static_cast<std::uint64_t>(number));
  return {type, std::string_view(storage).substr(sizeof number - bytes)};
}

std::optional<FieldValue> character_as_field(std::uint32_t code_point, std::string& storage) {
  if (code_point > 0x10ffff) return std::nullopt;
  constexpr std::uint32_t kLeadBits[] = {0, 0xc0, 0xe0, 0xf0};
  int following = (code_point >= 0x80) + (code_point >= 0x800) + (code_point >= 0x10000);
  storage += static_cast<char>(kLeadBits[following] | code_point >> (6 * following));
  while (following-- > 0)
    storage += static_cast<char>(0x80 | (code_point >> (6 * following) & 0x3f));
  if (!valid_utf8(storage)) return std::nullopt;
  return FieldValue{'S', storage};
}

std::string map_as_table(const Value& map, int depth);

// The result points into the value, or into `storage`, which must be empty.
std::optional<FieldValue> value_as_field(const Value& described, int depth, std::string& storage) {
  if (depth > kDepthMax) return std::nullopt;
  const Value value = described.plain();
  const std::string_view payload = value.payload();
  switch (value.type()) {
    case Type::kNull:
      return FieldValue();
    case Type::kBoolean:
      return integer_as_field('t', *value.boolean(), 1, storage);
    case Type::kUbyte:
      return FieldValue{'B', payload};
    case Type::kByte:
      return FieldValue{'b', payload};
    case Type::kUshort:
      return FieldValue{'u', payload};
    case Type::kShort:
      return FieldValue{'s', payload};
    case Type::kUint:
      return integer_as_field('i', *value.integer(), 4, storage);
    case Type::kInt:
      return integer_as_field('I', *value.integer(), 4, storage);
    case Type::kUlong:
    case Type::kLong:
      // Half of all 64-bit hashes are too large, and deduplication and groups need them as keys.
      if (!value.integer())
        return FieldValue{'S', storage = std::to_string(*value.unsigned_integer())};
      return integer_as_field('l', *value.integer(), 8, storage);
    case Type::kFloat:
    case Type::kDouble:
      if (!std::isfinite(*value.real())) return std::nullopt;
      return FieldValue{value.type() == Type::kFloat ? 'f' : 'd', payload};
    case Type::kTimestamp:
      if (*value.timestamp() < 0) return std::nullopt;
      return integer_as_field('T', *value.timestamp() / 1000, 8, storage);
    case Type::kChar:
      return character_as_field(load_u32(payload.data()), storage);
    case Type::kUuid:
      return FieldValue{'S', storage = uuid_urn(payload)};
    case Type::kBinary:
    case Type::kString:
    case Type::kSymbol:
      return FieldValue{'S', payload};
    case Type::kMap:
      return FieldValue{'F', storage = map_as_table(value, depth)};
    case Type::kList:
    case Type::kArray:
      for (const Value& item : value.items()) {
        std::string item_storage;
        append_array_value(storage,
                           value_as_field(item, depth + 1, item_storage).value_or(FieldValue()));
      }
      return FieldValue{'A', storage};
    default:
      return std::nullopt;
  }
}

bool add_nested_field(FieldTableBuilder& table, std::string_view name, const Value& value,
                      int depth) {
  if (name.size() > kShortStringMax) return false;
  std::string storage;
  const auto field = value_as_field(value, depth, storage);
  if (field) table.value(name, *field);
  return field.has_value();
}

std::string map_as_table(const Value& map, int depth) {
  FieldTableBuilder table;
  for (const Entry& entry : map.entries()) {
    if (const auto name = entry.key.text()) add_nested_field(table, *name, entry.value, depth + 1);
  }
  return table.take();
}

Writer& write_nested_table(Writer& writer, FieldTable table, Type key_type, int depth);

Writer& write_nested_field(Writer& writer, const FieldValue& value, Type key_type, int depth) {
  if (depth >= kConvertedDepthMax && (value.table() || value.array())) return writer.null();
  const char* const at = value.payload.data();
  switch (value.type) {
    case 't':
      return writer.boolean(*at != 0);
    case 'B':
      return writer.fixed(Code::kUbyte, value.payload);
    case 'b':
      return writer.fixed(Code::kByte, value.payload);
    case 'u':
      return writer.fixed(Code::kUshort, value.payload);
    case 's':
      return writer.fixed(Code::kShort, value.payload);
    case 'i':
      return writer.uint32(load_u32(at));
    case 'I':
      return writer.int32(static_cast<std::int32_t>(load_u32(at)));
    case 'l':
    case 'L':
      return writer.int64(static_cast<std::int64_t>(load_u64(at)));
    case 'f':
      return writer.fixed(Code::kFloat, value.payload);
    case 'd':
      return writer.fixed(Code::kDouble, value.payload);
    case 'D':
      return writer.float64(static_cast<std::int32_t>(load_u32(at + 1)) /
                            std::pow(10.0, static_cast<std::uint8_t>(*at)));
    case 'T': {
      const auto seconds = std::min<std::uint64_t>(load_u64(at), INT64_MAX / 1000);
      return writer.timestamp(static_cast<std::int64_t>(seconds) * 1000);
    }
    case 'S':
      return valid_utf8(value.payload) ? writer.string(value.payload)
                                       : writer.binary(value.payload);
    case 'x':
      return writer.binary(value.payload);
    case 'F':
      return write_nested_table(writer, value.entries(), key_type, depth);
    case 'A': {
      const auto list = writer.begin_list();
      for (const FieldValue& item : value.items())
        write_nested_field(writer, item, key_type, depth + 1);
      return writer.end(list);
    }
    default:
      return writer.null();
  }
}

Writer& write_nested_table(Writer& writer, FieldTable table, Type key_type, int depth) {
  const auto map = writer.begin_map();
  for (const auto& entry : table) {
    // A client could not decode the map with such a key.
    if (!valid_utf8(entry.name)) continue;
    const bool is_ascii = std::ranges::all_of(entry.name, [](unsigned char c) { return c < 0x80; });
    if (key_type == Type::kSymbol && is_ascii) {
      writer.symbol(entry.name);
    } else {
      writer.string(entry.name);
    }
    write_nested_field(writer, entry.value, key_type, depth + 1);
  }
  return writer.end(map);
}

}  // namespace

bool add_field(FieldTableBuilder& table, std::string_view name, const Value& value) {
  return add_nested_field(table, name, value, 0);
}

std::string to_field_table(const Value& map) {
  return map_as_table(map, 0);
}

std::string uuid_urn(std::string_view bytes) {
  constexpr std::string_view kDigits = "0123456789abcdef";
  std::string urn = "urn:uuid:";
  for (std::size_t i = 0; i < bytes.size(); ++i) {
    if (i == 4 || i == 6 || i == 8 || i == 10) urn += '-';
    const auto byte = static_cast<std::uint8_t>(bytes[i]);
    urn += kDigits[byte >> 4];
    urn += kDigits[byte & 0xf];
  }
  return urn;
}

void write_field(Writer& writer, const FieldValue& value) {
  write_nested_field(writer, value, Type::kSymbol, 0);
}

void write_field_table(Writer& writer, FieldTable table, Type key_type) {
  write_nested_table(writer, table, key_type, 0);
}

}  // namespace leveret::protocol::amqp10
