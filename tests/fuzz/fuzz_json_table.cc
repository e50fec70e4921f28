// Any bytes as JSON. The table must say what the tree of Boost.JSON says.
#include <cstddef>
#include <cstdint>
#include <stdexcept>
#include <string>
#include <string_view>

#include <boost/json.hpp>

#include "protocol/base/assert.h"
#include "protocol/field_table.h"
#include "server/runtime/json/parser.h"

namespace fuzz_json_table {

namespace {

using leveret::protocol::FieldValue;

bool same(const boost::json::value& json, const FieldValue& value) {
  std::size_t count = 0;
  if (const auto table = value.table()) {
    for (const auto& entry : *table) {
      const boost::json::value* member = json.as_object().if_contains(entry.name);
      if (member == nullptr || !same(*member, entry.value)) return false;
      ++count;
    }
    return count == json.as_object().size();
  }
  if (const auto items = value.array()) {
    for (const FieldValue& item : *items) {
      if (!same(json.as_array().at(count++), item)) return false;
    }
    return count == json.as_array().size();
  }
  if (json.is_string()) return value.string() == std::string_view(json.get_string());
  if (json.is_bool()) return value.boolean() == json.get_bool();
  if (json.is_int64()) return value.integer() == json.get_int64();
  if (json.is_number()) return value.number() == json.to_number<double>();
  return json.is_null() && value.is_void();
}

}  // namespace

extern "C" int leveret_fuzz_json_table(const std::uint8_t* data, std::size_t size) {
  const std::string_view text(reinterpret_cast<const char*>(data), size);
  boost::system::error_code error;
  const boost::json::value tree = boost::json::parse(text, error);
  std::string table;
  try {
    table = leveret::server::table_of_json(text);
  } catch (const std::invalid_argument& refusal) {
    LEVERET_ASSERT(error || !tree.is_object() || std::string_view(refusal.what()) != "not_json");
    return 0;
  }
  LEVERET_ASSERT(!error && same(tree, {'F', table}));
  return 0;
}

}  // namespace fuzz_json_table
