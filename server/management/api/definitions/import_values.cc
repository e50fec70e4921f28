#include "server/management/api/definitions/import_values.h"

#include <fmt/format.h>
#include <stdexcept>

namespace leveret::server {
namespace {

using config::YamlNode;

class TreeOfValues {
 public:
  explicit TreeOfValues(std::size_t values_max) : values_max_(values_max) {}

  YamlNode of(const protocol::FieldValue& value) {
    if (values_++ > values_max_)
      throw std::invalid_argument(fmt::format("it holds more than {} values", values_max_));
    YamlNode node;
    if (const auto table = value.table()) {
      node.kind = YamlNode::Kind::kMap;
      for (const auto& entry : *table)
        node.entries.push_back({std::string(entry.name), {}, of(entry.value)});
    } else if (const auto array = value.array()) {
      node.kind = YamlNode::Kind::kSequence;
      for (const protocol::FieldValue& item : *array) node.items.push_back(of(item));
    } else if (!value.is_void()) {
      node.kind = YamlNode::Kind::kScalar;
      node.plain = !value.string();
      node.text = scalar_text(value);
    }
    return node;
  }

 private:
  static std::string scalar_text(const protocol::FieldValue& value) {
    if (const auto truth = value.boolean()) return *truth ? "true" : "false";
    if (const auto integer = value.integer()) return std::to_string(*integer);
    const auto number = value.number();
    if (!number) return std::string(value.payload);
    const std::string text = fmt::to_string(*number);
    return text.find_first_of(".e") == text.npos ? text + ".0" : text;
  }

  const std::size_t values_max_;
  std::size_t values_ = 0;
};

std::string widened_entry(std::string_view name, const protocol::FieldValue& value) {
  protocol::FieldTableBuilder out;
  if (value.table()) return out.table(name, with_long_integers(value.payload)).take();
  if (const auto array = value.array()) {
    std::string items;
    // An item is an entry without its name, and an empty name takes one byte.
    for (const protocol::FieldValue& item : *array) items += widened_entry("", item).substr(1);
    return out.array(name, items).take();
  }
  const auto integer = value.integer();
  return (integer ? out.int64(name, *integer) : out.value(name, value)).take();
}

}  // namespace

YamlNode tree_of(protocol::FieldTable table, std::size_t values_max) {
  return TreeOfValues(values_max).of({'F', table.bytes()});
}

std::string with_long_integers(std::string_view table) {
  std::string result;
  for (const auto& entry : protocol::FieldTable(table))
    result += widened_entry(entry.name, entry.value);
  return result;
}

}  // namespace leveret::server
