#include "config/yaml/yaml_sections.h"

#include <algorithm>
#include <array>
#include <string_view>
#include <utility>

#include "config/yaml/config_check.h"
#include "config/yaml/yaml_loader.h"
#include "protocol/base/spelling.h"

namespace leveret::config {

namespace {

constexpr std::string_view kName = "name";
constexpr std::string_view kUsers = "users";

struct Section {
  std::string_view key;
  bool named;
};

constexpr auto kSections = std::to_array<Section>({{"vhosts", true},
                                                   {kUsers, true},
                                                   {"permissions", false},
                                                   {"topic_permissions", false},
                                                   {"policies", true},
                                                   {"operator_policies", true},
                                                   {"exchanges", true},
                                                   {"queues", true},
                                                   {"shovels", true},
                                                   {"federation_upstreams", true},
                                                   {"federation_upstream_sets", true},
                                                   {"bindings", false}});

const YamlEntry* find_name(const YamlNode& node) {
  const auto found =
      std::find_if(node.entries.begin(), node.entries.end(),
                   [](const YamlEntry& entry) { return same_spelling(entry.key, kName); });
  return found == node.entries.end() ? nullptr : &*found;
}

class SectionList {
 public:
  SectionList(const Section& section, const std::string& file) : section_(section), file_(file) {}

  void make(YamlNode* node) const {
    if (node->kind == YamlNode::Kind::kScalar) list_scalar(node);
    if (node->kind == YamlNode::Kind::kMap) list_mapping(node);
    if (!section_.named) return;
    for (YamlNode& item : node->items) {
      if (item.kind == YamlNode::Kind::kScalar) item = named(std::move(item), {});
    }
  }

 private:
  [[noreturn]] void fail(YamlPlace place, const std::string& message) const {
    throw ConfigError(place_text(file_, place) + std::string(section_.key) + ": " + message);
  }

  static void wrap(YamlNode* node) {
    YamlNode list;
    list.kind = YamlNode::Kind::kSequence;
    list.place = node->place;
    list.items.push_back(std::move(*node));
    *node = std::move(list);
  }

  // Adds the key `name` to the mapping `value`. The error does not show the text, because in the
  // section users it may be a password.
  YamlNode named(YamlNode name, YamlNode value) const {
    if (section_.key == kUsers && value.kind != YamlNode::Kind::kMap) {
      fail(name.place, "a user without a password; expected {name: NAME, password: PASSWORD}");
    }
    const YamlPlace place = name.place;
    if (value.kind == YamlNode::Kind::kNull) value.place = place;
    value.kind = YamlNode::Kind::kMap;
    value.entries.insert(value.entries.begin(), {std::string(kName), place, std::move(name)});
    return value;
  }

  void list_scalar(YamlNode* node) const {
    if (!section_.named) return;  // refused where it is read
    // A queue name may contain a comma, but the author most likely meant two names.
    if (section_.key != kUsers && node->text.find(',') != std::string::npos) {
      const std::string text = node->secret ? "NAME, NAME" : node->text;
      fail(node->place, "several names without a list; expected [" + text + "]");
    }
    wrap(node);
  }

  void list_mapping(YamlNode* node) const {
    const YamlEntry* name = section_.named ? find_name(*node) : nullptr;
    if (!section_.named || (name != nullptr && name->value.kind == YamlNode::Kind::kScalar)) {
      wrap(node);
      return;
    }
    YamlNode list;
    list.kind = YamlNode::Kind::kSequence;
    list.place = node->place;
    for (YamlEntry& entry : node->entries) {
      if (entry.value.kind != YamlNode::Kind::kMap && entry.value.kind != YamlNode::Kind::kNull) {
        fail(entry.value.place, "'" + entry.key + "' has no mapping; expected " + entry.key +
                                    ": {KEY: VALUE}, or a list of mappings with a name");
      }
      const YamlEntry* inner = find_name(entry.value);
      if (inner != nullptr && inner->value.text != entry.key) {
        fail(inner->place, "'" + entry.key + "' has another name inside; expected one of them");
      }
      if (inner != nullptr) {
        list.items.push_back(std::move(entry.value));
        continue;
      }
      YamlNode text;
      text.kind = YamlNode::Kind::kScalar;
      text.place = entry.place;
      text.text = std::move(entry.key);
      list.items.push_back(named(std::move(text), std::move(entry.value)));
    }
    *node = std::move(list);
  }

  const Section& section_;
  const std::string& file_;
};

}  // namespace

bool is_definition_section(std::string_view key) {
  return std::ranges::any_of(kSections, [key](const Section& it) { return it.key == key; });
}

void drop_templates(YamlNode* root) {
  std::erase_if(root->entries, [](const YamlEntry& entry) { return entry.key.starts_with("x-"); });
}

void list_sections(YamlNode* root, const std::string& file) {
  for (YamlEntry& entry : root->entries) {
    for (const Section& section : kSections) {
      if (!same_spelling(entry.key, section.key)) continue;
      if (!ConfigCheck::attempt([&] { SectionList(section, file).make(&entry.value); }))
        entry.value = {};
    }
  }
}

}  // namespace leveret::config
