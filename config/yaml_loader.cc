#include "config/yaml_loader.h"

#include <deque>
#include <filesystem>
#include <utility>

#include "config/included_definitions.h"
#include "config/rabbitmq_conf.h"
#include "config/rabbitmq_definitions.h"
#include "config/yaml_arguments.h"
#include "config/yaml_definitions.h"
#include "config/yaml_environment.h"
#include "config/yaml_reader.h"
#include "config/yaml_sections.h"
#include "config/yaml_settings.h"
#include "config/yaml_spelling.h"
#include "config/yaml_text.h"
#include "config/yaml_tree.h"

namespace leveret::config {

namespace {

const std::initializer_list<std::string_view> kTopKeys = {
    "listeners", "data_dir",      "durability",        "loops",       "logging",
    "limits",    "compatibility", "loopback_users",    "definitions", "vhosts",
    "users",     "permissions",   "topic_permissions", "policies",    "operator_policies",
    "exchanges", "queues",        "bindings",          "shovels",     "tls",
    "auth",      "management",    "metrics",           "replication", "cluster"};

// Templates for anchors, as compose files have them.
void drop_templates(YamlNode* root) {
  std::erase_if(root->entries, [](const YamlEntry& entry) { return entry.key.starts_with("x-"); });
}

void note_users_without_password(const YamlFields& top, std::vector<std::string>* notices) {
  const auto users = top.find("users");
  if (!users) return;
  for (const YamlValue& user : users->items()) {
    if (user.node().kind != YamlNode::Kind::kMap) continue;
    for (const auto& [key, value] : user.entries()) {
      if (!same_spelling(key, "password_hash") || !value.node().text.empty()) continue;
      notices->push_back(value.located("is empty: this user cannot log in with a password"));
    }
  }
}

// The document in our own words, whoever it was written for.
YamlNode read_document(const std::string& text, const std::string& name,
                       std::deque<std::string>* files, std::vector<std::string>* notices) {
  const std::string decoded = decode_yaml(text, name).text;
  if (is_rabbitmq_conf(decoded) || !rabbitmq_drop_ins(name).empty())
    return parse_rabbitmq_conf(decoded, name, files, notices);
  YamlNode root = parse_yaml(text, name, notices);
  if (!is_rabbitmq_export(root)) {
    drop_templates(&root);
    expand_variables(&root, name, notices);
    // Definitions that were written by hand do not say what they are.
    if (!name.ends_with(".json") || !has_only_definitions(root)) return root;
  }
  adopt_rabbitmq_definitions(&root, name, kTopKeys, notices);
  return root;
}

// FNV-1a. The keys of a mapping may stand in any order.
std::uint64_t digest_of(const YamlNode& node, std::string_view key = "") {
  std::uint64_t digest = 0xcbf29ce484222325;
  const auto add = [&digest](std::uint64_t part) { digest = (digest ^ part) * 0x100000001b3; };
  for (const std::string_view text : {key, std::string_view(node.text)}) {
    for (const char letter : text) add(static_cast<unsigned char>(letter));
    add(text.size());
  }
  for (const YamlNode& item : node.items) add(digest_of(item));
  std::uint64_t entries = 0;
  for (const YamlEntry& entry : node.entries) entries += digest_of(entry.value, entry.key);
  add(entries);
  return digest;
}

void note_cluster(const YamlFields& top, Configuration* result) {
  for (const char* key : {"vhosts", "users", "permissions", "topic_permissions", "policies",
                          "operator_policies", "exchanges", "queues", "bindings", "shovels", "auth",
                          "limits", "compatibility", "loopback_users"}) {
    if (const auto section = top.find(key)) result->digests[key] = digest_of(section->node());
  }
  if (result->settings.cluster->nodes.size() % 2 == 0) {
    result->notices.push_back(top.require("cluster").located(
        "has an even number of nodes, which outlives no more failures than one node fewer"));
  }
}

// A slip in a template may stand in thousands of places.
void shorten(std::vector<std::string>* notices) {
  constexpr std::size_t kNoticesMax = 1000;
  if (notices->size() <= kNoticesMax) return;
  const std::size_t more = notices->size() - kNoticesMax;
  notices->resize(kNoticesMax);
  notices->push_back("and " + std::to_string(more) + " notices more about the configuration");
}

}  // namespace

Configuration load_yaml(const std::string& text, const std::string& name) {
  Configuration result;
  std::deque<std::string> included;
  YamlNode root = read_document(text, name, &included, &result.notices);
  list_sections(&root, name);
  include_definitions(&root, name, &included, &result.notices);
  read_known_arguments(&root, name, &result.notices);
  const YamlFields top(YamlValue(name, root, ""), kTopKeys);
  result.settings = read_settings(top);
  result.definitions = read_definitions(top, &result.notices);
  result.users_configured = top.find("users").has_value();
  result.listeners_configured = top.find("listeners").has_value();
  result.loopback_users_configured = top.find("loopback_users").has_value();
  note_users_without_password(top, &result.notices);
  if (result.settings.cluster) note_cluster(top, &result);
  shorten(&result.notices);
  return result;
}

Configuration load_yaml_file(const std::string& path) {
  const bool only_drop_ins = !rabbitmq_drop_ins(path).empty() && !std::filesystem::exists(path);
  return load_yaml(only_drop_ins ? "" : read_text_file(path), path);
}

}  // namespace leveret::config
