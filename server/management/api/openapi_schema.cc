#include "server/management/api/openapi_schema.h"

#include <array>
#include <string>
#include <vector>

#include "protocol/base/words.h"

namespace leveret::server::openapi {
namespace {

bool strip_suffix(std::string_view& text, std::string_view suffix) {
  if (!text.ends_with(suffix)) return false;
  text.remove_suffix(suffix.size());
  return true;
}

void write_properties(JsonWriter& out, const config::YamlNode& fields) {
  std::vector<std::string_view> required;
  out.field("type", "object").object("properties", [&] {
    for (const config::YamlEntry& field : fields.entries) {
      const std::string_view type = split_at(field.value.text, ' ').first;
      out.object(field.key, [&] { write_schema(out, field.value); });
      if (type == "metric") out.object(field.key + "_details", [&] { write_type(out, "Rate"); });
      if (type.ends_with('!')) required.emplace_back(field.key);
    }
  });
  if (!required.empty()) out.field("required", required);
}

void write_list_or_page(JsonWriter& out, std::string_view item_type) {
  const auto write_list = [&] { write_type(out, std::string(item_type) + "[]"); };
  out.array("oneOf", [&] {
    out.object(write_list);
    out.object([&] {
      out.field("type", "object").object("properties", [&] {
        out.object("items", write_list);
        for (const char* name :
             {"page", "page_size", "page_count", "item_count", "filtered_count", "total_count"})
          out.object(name, [&] { write_type(out, "integer"); });
      });
    });
  });
}

void write_default(JsonWriter& out, std::string_view type, std::string_view value) {
  if (type == "integer" || type == "boolean") {
    out.field("default", JsonWriter::Raw{value});
  } else {
    out.field("default", value);
  }
}

}  // namespace

void write_type(JsonWriter& out, std::string_view type) {
  strip_suffix(type, "!");
  const std::string_view default_value = split_at(type, '=').second;
  type = split_at(type, '=').first;
  if (!default_value.empty()) write_default(out, type, default_value);

  if (strip_suffix(type, "[]")) {
    out.field("type", "array").object("items", [&] { write_type(out, type); });
  } else if (strip_suffix(type, "*")) {
    write_list_or_page(out, type);
  } else if (strip_suffix(type, "{}")) {
    out.field("type", "object").object("additionalProperties", [&] { write_type(out, type); });
  } else if (strip_suffix(type, "?")) {
    out.field("type", std::vector<std::string_view>{type, "null"});
  } else if (type.find('|') != std::string_view::npos) {
    out.field("type", "string").field("enum", split_words(type, "|"));
  } else if (type == "metric") {
    out.field("type", "integer");
  } else if (has_word(std::array{"string", "integer", "number", "boolean", "object"}, type)) {
    out.field("type", type);
  } else if (type != "any") {
    out.field("$ref", "#/components/schemas/" + std::string(type));
  }
}

void write_schema(JsonWriter& out, const config::YamlNode& node) {
  if (!node.entries.empty()) {
    write_properties(out, node);
  } else if (!node.items.empty()) {
    out.field("type", "array").object("items", [&] { write_schema(out, node.items.front()); });
  } else {
    const auto [type, description] = split_at(node.text, ' ');
    write_type(out, type);
    if (!description.empty()) out.field("description", description);
  }
}

}  // namespace leveret::server::openapi
