#include "config/yaml/included_definitions.h"

#include <algorithm>
#include <filesystem>
#include <iterator>
#include <sstream>
#include <utility>

#include "config/rabbitmq/rabbitmq_definitions.h"
#include "config/yaml/input_files.h"
#include "config/yaml/yaml_loader.h"
#include "config/yaml/yaml_reader.h"
#include "config/yaml/yaml_sections.h"
#include "config/yaml/yaml_text.h"
#include "protocol/base/spelling.h"

namespace leveret::config {

namespace {

void set_file(YamlNode* node, const std::string* file) {
  node->place.file = file;
  for (YamlNode& item : node->items) set_file(&item, file);
  for (YamlEntry& entry : node->entries) {
    entry.place.file = file;
    set_file(&entry.value, file);
  }
}

YamlNode read_definitions_file(const std::string& file, std::vector<std::string>* notices) {
  YamlNode root = parse_yaml(read_text_file(file), file, notices);
  if (root.kind != YamlNode::Kind::kMap) {
    throw ConfigError(place_text(file, root.place) +
                      "no definitions; expected what RabbitMQ exports, or sections such as queues");
  }
  adopt_rabbitmq_definitions(&root, file, {}, notices);
  list_sections(&root, file);
  set_file(&root, &file);
  return root;
}

void append(YamlEntry section, YamlNode* root) {
  const auto own = std::find_if(
      root->entries.begin(), root->entries.end(),
      [&section](const YamlEntry& entry) { return same_spelling(entry.key, section.key); });
  if (own == root->entries.end()) {
    root->entries.push_back(std::move(section));
    return;
  }
  if (own->value.kind == YamlNode::Kind::kNull) own->value.kind = YamlNode::Kind::kSequence;
  std::vector<YamlNode>& items = own->value.items;
  items.insert(items.end(), std::make_move_iterator(section.value.items.begin()),
               std::make_move_iterator(section.value.items.end()));
}

// Returns `path` if it is a file. For a folder, returns its *.json files sorted by name.
std::vector<std::string> files_at(const std::filesystem::path& path) {
  std::error_code error;
  std::vector<std::string> found;
  for (const auto& entry : std::filesystem::directory_iterator(path, error)) {
    if (entry.path().extension() == ".json") found.push_back(entry.path().string());
  }
  if (error) return {path.string()};
  std::sort(found.begin(), found.end());
  return found;
}

std::vector<std::string> remembered_files_at(const std::filesystem::path& path) {
  std::istringstream names(remember_input("list " + path.string(), [&path] {
    std::string joined;
    for (const std::string& file : files_at(path)) joined += file + '\0';
    return joined;
  }));
  std::vector<std::string> found;
  for (std::string file; std::getline(names, file, '\0');) found.push_back(file);
  return found;
}

}  // namespace

void include_definitions(YamlNode* root, const std::string& name, std::deque<std::string>* files,
                         std::vector<std::string>* notices) {
  const auto key =
      std::find_if(root->entries.begin(), root->entries.end(), [](const YamlEntry& entry) {
        return same_spelling(entry.key, "definitions") ||
               same_spelling(entry.key, "load_definitions");
      });
  if (key == root->entries.end()) return;
  const YamlNode value = std::move(key->value);
  root->entries.erase(key);
  const YamlValue named(name, value, "definitions");
  const std::vector<YamlValue> all =
      value.kind == YamlNode::Kind::kSequence ? named.items() : std::vector{named};
  for (const YamlValue& one : all) {
    for (const std::string& file :
         remembered_files_at(std::filesystem::path(name).parent_path() / one.path())) {
      YamlNode found = read_definitions_file(files->emplace_back(file), notices);
      for (YamlEntry& section : found.entries) append(std::move(section), root);
    }
  }
}

}  // namespace leveret::config
