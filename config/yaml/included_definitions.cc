#include "config/yaml/included_definitions.h"

#include <algorithm>
#include <filesystem>
#include <iterator>
#include <sstream>
#include <utility>

#include "config/rabbitmq/rabbitmq_definitions.h"
#include "config/yaml/config_check.h"
#include "config/yaml/input_files.h"
#include "config/yaml/yaml_environment.h"
#include "config/yaml/yaml_keys.h"
#include "config/yaml/yaml_loader.h"
#include "config/yaml/yaml_reader.h"
#include "config/yaml/yaml_sections.h"
#include "config/yaml/yaml_text.h"
#include "protocol/base/spelling.h"
#include "protocol/base/words.h"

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

YamlNode read_definitions_file(const std::string& file, std::vector<std::string>* notices,
                               std::vector<SkippedEntry>* skipped) {
  YamlNode root = parse_yaml(read_text_file(file), file, notices);
  if (root.kind != YamlNode::Kind::kMap) {
    throw ConfigError(place_text(file, root.place) +
                      "no definitions; expected what RabbitMQ exports, or sections such as queues");
  }
  adopt_rabbitmq_definitions(&root, file, {}, notices, skipped);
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

// Returns `path` if it is a file. For a directory, returns its entries sorted by name.
std::vector<std::string> files_at(const std::filesystem::path& path) {
  std::error_code error;
  std::vector<std::string> found;
  for (const auto& entry : std::filesystem::directory_iterator(path, error)) {
    // A ConfigMap keeps a second copy of its files in entries that begin with two dots.
    if (!entry.path().filename().string().starts_with("..")) found.push_back(entry.path().string());
  }
  if (error) return {path.string()};
  std::sort(found.begin(), found.end());
  return found;
}

std::vector<std::string> remembered_files_at(const std::filesystem::path& path) {
  std::istringstream names(
      remember_input(list_input_key(path.string()), [&path] { return list_directory(path); }));
  std::vector<std::string> found;
  for (std::string file; std::getline(names, file, '\0');) found.push_back(file);
  return found;
}

// Hidden files belong to editors and other tools. A directory may also hold the main file.
bool is_hidden_or_main(const std::filesystem::path& file, const std::string& main_file) {
  std::error_code ignored;
  return file.filename().string().starts_with('.') ||
         std::filesystem::equivalent(file, main_file, ignored);
}

bool has_yaml_suffix(const std::filesystem::path& file) {
  const std::string suffix = file.extension().string();
  return suffix == ".yaml" || suffix == ".yml" || suffix == ".YAML" || suffix == ".YML";
}

std::vector<std::string> yaml_files_at(const YamlValue& named, std::vector<std::string>* notices) {
  if (named.path().empty()) named.fail("is empty; expected a file or a directory");
  const auto path = std::filesystem::path(named.file()).parent_path() / named.path();
  std::vector<std::string> found;
  for (const std::string& file : remembered_files_at(path)) {
    if (file != path && is_hidden_or_main(file, named.file())) continue;
    std::error_code ignored;
    if (file == path || has_yaml_suffix(file)) {
      found.push_back(file);
    } else if (file.ends_with(".json") || std::filesystem::is_directory(file, ignored)) {
      notices->push_back(named.located("skips " + file + ", which is not a .yaml or .yml file"));
    }
  }
  // A volume that is not mounted must not remove the users and policies of its files.
  if (found.empty())
    named.fail("found no .yaml or .yml file in " + path.string() + "; expected at least one");
  return found;
}

void include_yaml_file(const std::string& file, YamlNode* root, std::vector<std::string>* notices) {
  YamlNode own = parse_yaml(read_text_file(file), file, notices);
  const YamlValue document(file, own, "");
  if (own.kind != YamlNode::Kind::kMap)
    document.fail_expected("sections such as queues, or {} for a file that declares nothing");
  drop_templates(&own);
  expand_variables(&own, file, notices);
  list_sections(&own, file);
  set_file(&own, &file);
  const YamlFields fields(document, yaml_keys::kTop);
  for (const YamlKey& key : yaml_keys::kTop.keys) {
    const auto section = fields.find(key.name);
    if (!section) continue;
    ConfigCheck::attempt([&] {
      if (!is_definition_section(key.name))
        section->fail("is not allowed in an included file; expected it in the main file");
      if (section->node().kind == YamlNode::Kind::kScalar) section->fail_expected("a list");
      append({std::string(key.name), section->node().place, section->node()}, root);
    });
  }
}

}  // namespace

std::string list_directory(const std::string& path, const std::string& added) {
  std::vector<std::string> files = files_at(path);
  if (!added.empty() && !has_word(files, added))
    files.insert(std::ranges::upper_bound(files, added), added);
  std::string joined;
  for (const std::string& file : files) joined += file + '\0';
  return joined;
}

void include_yaml_files(YamlNode* root, const std::string& name, std::deque<std::string>* files,
                        std::vector<std::string>* notices) {
  const auto key = std::ranges::find_if(
      root->entries, [](const YamlEntry& entry) { return same_spelling(entry.key, "include"); });
  if (key == root->entries.end()) return;
  // This is a copy, because appending sections moves the entries of *root.
  const YamlNode value = key->value;
  const YamlValue named(name, value, "include");
  for (const YamlValue& one :
       value.kind == YamlNode::Kind::kSequence ? named.items() : std::vector{named}) {
    ConfigCheck::attempt([&] {
      for (const std::string& file : yaml_files_at(one, notices))
        ConfigCheck::attempt([&] { include_yaml_file(files->emplace_back(file), root, notices); });
    });
  }
}

std::vector<std::string> include_definitions(YamlNode* root, const std::string& name,
                                             std::deque<std::string>* files,
                                             std::vector<std::string>* notices,
                                             std::vector<SkippedEntry>* skipped) {
  const auto key =
      std::find_if(root->entries.begin(), root->entries.end(), [](const YamlEntry& entry) {
        return same_spelling(entry.key, "definitions") ||
               same_spelling(entry.key, "load_definitions");
      });
  if (key == root->entries.end()) return {};
  const YamlNode value = std::move(key->value);
  root->entries.erase(key);
  const YamlValue named(name, value, "definitions");
  const std::vector<YamlValue> all =
      value.kind == YamlNode::Kind::kSequence ? named.items() : std::vector{named};
  std::vector<std::string> empty;
  for (const YamlValue& one : all) {
    const std::size_t files_before = files->size();
    const auto path = std::filesystem::path(name).parent_path() / one.path();
    for (const std::string& file : remembered_files_at(path)) {
      if (file != path && std::filesystem::path(file).extension() != ".json") {
        // Loading these now could give an upgraded broker users and limits that it never had.
        if (has_yaml_suffix(file) && !is_hidden_or_main(file, name) && !has_word(*files, file))
          notices->push_back(one.located(
              "skips " + file + "; to load a directory of YAML files, name it under `include`"));
        continue;
      }
      YamlNode found = read_definitions_file(files->emplace_back(file), notices, skipped);
      for (YamlEntry& section : found.entries) append(std::move(section), root);
    }
    if (files->size() == files_before) empty.push_back(one.path());
  }
  return empty;
}

}  // namespace leveret::config
