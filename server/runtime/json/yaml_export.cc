#include "server/runtime/json/yaml_export.h"

#include <algorithm>
#include <array>
#include <cctype>
#include <fmt/ranges.h>
#include <stdexcept>

#include "config/rabbitmq/rabbitmq_definitions.h"
#include "config/yaml/yaml_loader.h"
#include "config/yaml/yaml_reader.h"
#include "exchange/types/mqtt_filters.h"
#include "protocol/base/spelling.h"
#include "protocol/base/words.h"
#include "server/runtime/json/writer.h"

namespace leveret::server {

namespace {

using config::YamlNode;

// Leaves out the quotes only if every YAML reader takes the result for text.
std::string yaml_string(const std::string& text) {
  constexpr std::array kKeywords{"true", "false", "null", "yes", "no", "on", "off", "y", "n"};
  const auto is_simple = [](unsigned char c) {
    return std::isalnum(c) != 0 || c == '_' || c == '-' || c == '.';
  };
  if (std::isalpha(static_cast<unsigned char>(text[0])) != 0 &&
      std::ranges::all_of(text, is_simple) &&
      std::ranges::none_of(kKeywords, [&](const char* word) { return same_spelling(text, word); }))
    return text;
  return to_json(text);
}

std::string with_escaped_variables(std::string text) {
  for (std::size_t at = text.find("${"); at != text.npos; at = text.find("${", at + 3))
    text.insert(at, "$");
  return text;
}

std::string yaml_on_one_line(const YamlNode& node) {
  if (node.kind == YamlNode::Kind::kNull) return "null";
  if (node.kind == YamlNode::Kind::kScalar)
    return node.plain ? node.text : yaml_string(with_escaped_variables(node.text));
  std::vector<std::string> parts;
  parts.reserve(node.items.size() + node.entries.size());
  for (const YamlNode& item : node.items) parts.push_back(yaml_on_one_line(item));
  for (const config::YamlEntry& entry : node.entries)
    parts.push_back(yaml_string(entry.key) + ": " + yaml_on_one_line(entry.value));
  const std::string joined = fmt::to_string(fmt::join(parts, ", "));
  return node.kind == YamlNode::Kind::kMap ? "{" + joined + "}" : "[" + joined + "]";
}

std::string yaml_section(const config::YamlEntry& section) {
  if (section.value.items.empty()) {
    // Without these two sections, the broker would create guest and the default vhost.
    return section.key == "users" || section.key == "vhosts" ? section.key + ": []\n" : "";
  }
  std::string text = section.key + ":\n";
  for (const YamlNode& item : section.value.items) text += "  - " + yaml_on_one_line(item) + "\n";
  return text;
}

// The line and column refer to a text that the user never sees.
std::string without_position(std::string_view message) {
  return std::string(split_at(message, ' ').second);
}

// A file would make them again after their clients have ended them.
void drop_mqtt_sessions(YamlNode* root, std::vector<std::string>* warnings) {
  const auto is_of_session = [](const YamlNode& item) {
    const YamlNode* name =
        config::value_of(item, config::has_key(item, "name") ? "name" : "destination");
    return name != nullptr && (name->text.starts_with(exchange::kMqttSessionPrefix) ||
                               name->text.starts_with(exchange::kMqttGroupPrefix));
  };
  std::size_t dropped = 0;
  for (config::YamlEntry& section : root->entries) {
    if (has_word(std::array{"queues", "exchanges", "bindings"}, section.key))
      dropped += std::erase_if(section.value.items, is_of_session);
  }
  if (dropped > 0) warnings->emplace_back("MQTT sessions and their subscriptions are left out");
}

}  // namespace

std::string export_as_yaml(const std::string& json, std::vector<std::string>* warnings) {
  const std::string name = "export.yaml";
  try {
    YamlNode root = config::parse_yaml(json, name);
    drop_mqtt_sessions(&root, warnings);
    std::vector<std::string> notices;
    config::adopt_rabbitmq_definitions(&root, name, {}, &notices);
    // The advice after the semicolon is for someone who loads a file.
    for (const std::string& notice : notices)
      warnings->push_back(without_position(notice.substr(0, notice.rfind("; "))));
    std::string text;
    for (const config::YamlEntry& section : root.entries) text += yaml_section(section);
    config::load_yaml(text, name);
    return text;
  } catch (const config::ConfigError& error) {
    throw std::invalid_argument(
        "A configuration file cannot hold these definitions. Export them as JSON.\n" +
        without_position(error.what()));
  }
}

}  // namespace leveret::server
