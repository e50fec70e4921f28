#include "server/tools/ctl/definitions_yaml.h"

#include <algorithm>
#include <array>
#include <cctype>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include "config/rabbitmq/rabbitmq_definitions.h"
#include "config/yaml/yaml_arguments.h"
#include "config/yaml/yaml_environment.h"
#include "config/yaml/yaml_loader.h"
#include "config/yaml/yaml_reader.h"
#include "config/yaml/yaml_sections.h"
#include "protocol/base/spelling.h"
#include "protocol/base/words.h"
#include "server/tools/ctl/invocation.h"

namespace leveret::ctl {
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
  return server::to_json(text);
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

// A configuration file may leave the vhost out, but the API needs it.
void add_default_vhosts(YamlNode* root) {
  YamlNode vhost;
  vhost.kind = YamlNode::Kind::kScalar;
  vhost.text = "/";
  for (config::YamlEntry& section : root->entries) {
    if (section.key == "users" || section.key == "vhosts") continue;
    for (YamlNode& item : section.value.items) {
      if (!config::has_key(item, "vhost")) item.entries.push_back({"vhost", item.place, vhost});
    }
  }
}

}  // namespace

std::string definitions_as_yaml(const std::string& json, std::vector<std::string>* warnings) {
  const std::string name = "export.yaml";
  try {
    YamlNode root = config::parse_yaml(json, name);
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
    throw Failure(EX_DATAERR,
                  "A configuration file cannot hold these definitions. Export them as JSON.\n" +
                      without_position(error.what()));
  }
}

std::string definitions_as_json(const std::string& yaml, const std::string& name,
                                std::vector<std::string>* warnings) {
  YamlNode root = config::parse_yaml(yaml, name, warnings);
  config::drop_templates(&root);
  if (root.kind != YamlNode::Kind::kMap || !config::has_only_definitions(root)) {
    throw Failure(EX_DATAERR, name +
                                  " must have only definitions, such as queues and users. "
                                  "To apply a configuration file, use `reload`.");
  }
  config::expand_variables(&root, name, warnings);
  config::list_sections(&root, name);
  config::read_known_arguments(&root, name, warnings);
  add_default_vhosts(&root);
  return server::to_json(protocol::FieldTable(config::YamlValue(name, root, "").table()));
}

}  // namespace leveret::ctl
