#include "config/rabbitmq_definitions.h"

#include <algorithm>
#include <array>
#include <initializer_list>
#include <optional>
#include <set>
#include <string_view>
#include <tuple>
#include <utility>

#include "config/arguments.h"
#include "config/exchange_rules.h"
#include "config/policy_keys.h"
#include "config/words.h"
#include "config/yaml_loader.h"
#include "config/yaml_spelling.h"

namespace leveret::config {

namespace {

using Names = std::initializer_list<std::string_view>;

// Who wrote the file, and other words about it that change nothing.
constexpr auto kAboutTheFile = std::to_array<std::string_view>(
    {"rabbit_version", "rabbitmq_version", "product_name", "product_version",
     "rabbitmq_definition_format", "original_vhost_name"});
constexpr auto kExportSections = std::to_array<std::string_view>(
    {"vhosts", "users", "permissions", "topic_permissions", "policies", "operator_policies",
     "exchanges", "queues", "bindings", "shovels"});
// RabbitMQ has them without being told, and so have we, but for the last two.
constexpr auto kPredeclared = std::to_array<std::string_view>(
    {"", "amq.direct", "amq.fanout", "amq.topic", "amq.headers", "amq.match", "amq.rabbitmq.trace",
     "amq.rabbitmq.event", "amq.rabbitmq.log"});
template <typename List>
bool contains(const List& list, std::string_view name) {
  return std::find(list.begin(), list.end(), name) != list.end();
}

YamlNode* find(YamlNode* node, std::string_view key) {
  for (YamlEntry& entry : node->entries) {
    if (same_spelling(entry.key, key)) return &entry.value;
  }
  return nullptr;
}

std::string text_of(YamlNode* node, std::string_view key, std::string_view otherwise = "") {
  const YamlNode* value = find(node, key);
  return value == nullptr || value->kind != YamlNode::Kind::kScalar ? std::string(otherwise)
                                                                    : value->text;
}

void put(YamlNode* node, std::string key, YamlNode value) {
  const YamlPlace place = value.place;
  node->entries.push_back({std::move(key), place, std::move(value)});
}

void put_text(YamlNode* node, std::string key, std::string text) {
  YamlNode value;
  value.kind = YamlNode::Kind::kScalar;
  value.place = node->place;
  value.text = std::move(text);
  put(node, std::move(key), std::move(value));
}

// rabbitmqctl writes some mappings as lists of pairs: [["max-length", 5]].
void pairs_to_mapping(YamlNode* node) {
  const auto is_pair = [](const YamlNode& item) { return item.items.size() == 2; };
  if (node == nullptr || node->kind != YamlNode::Kind::kSequence ||
      !std::all_of(node->items.begin(), node->items.end(), is_pair)) {
    return;
  }
  node->kind = YamlNode::Kind::kMap;
  for (YamlNode& pair : std::exchange(node->items, {})) {
    put(node, pair.items[0].text, std::move(pair.items[1]));
  }
}

// The export of one vhost names it in policies only. All of it goes to the default vhost.
bool is_of_one_vhost(YamlNode* root) {
  YamlNode* queues = find(root, "queues");
  return is_rabbitmq_export(*root) && find(root, "vhosts") == nullptr && queues != nullptr &&
         std::none_of(queues->items.begin(), queues->items.end(),
                      [](YamlNode& queue) { return find(&queue, "vhost") != nullptr; });
}

// Before 3.6, users were exported without the algorithm of their hashes, which was MD5.
bool hashes_with_md5(std::string_view version) {
  return version.starts_with("2.") ||
         (version.starts_with("3.") && version.size() > 3 && version[3] == '.' && version[2] < '6');
}

// Names of queue types are also those of RabbitMQ's modules: rabbit_quorum_queue.
std::string_view queue_type(std::string_view text) {
  for (const std::string_view type : {"classic", "quorum", "stream"}) {
    if (text.find(type) != text.npos) return type;
  }
  return text;
}

class Adoption {
 public:
  Adoption(const std::string& file, std::vector<std::string>* notices)
      : file_(file), notices_(notices) {}

  void adopt(YamlNode* root, std::span<const std::string_view> own_keys) {
    version_ = text_of(root, "rabbit_version", text_of(root, "rabbitmq_version"));
    of_one_vhost_ = is_of_one_vhost(root);
    YamlNode parameters = take(root, "parameters");
    const YamlNode global_parameters = take(root, "global_parameters");
    std::erase_if(root->entries, [&](const YamlEntry& entry) {
      if (contains(kAboutTheFile, entry.key)) return true;
      const auto is_same = [&](std::string_view key) { return same_spelling(entry.key, key); };
      const bool known = std::any_of(kExportSections.begin(), kExportSections.end(), is_same) ||
                         std::any_of(own_keys.begin(), own_keys.end(), is_same);
      if (!known) note(entry.place, "'" + entry.key + "' has no meaning here and is left out");
      return !known;
    });
    each(root, "vhosts", &Adoption::adopt_vhost);
    each(root, "users", &Adoption::adopt_user);
    each(root, "permissions", &Adoption::adopt_permission);
    each(root, "topic_permissions", &Adoption::adopt_topic_permission);
    for (YamlNode& parameter : parameters.items) adopt_parameter(&parameter, root);
    for (YamlNode parameter : global_parameters.items) {
      const std::string name = text_of(&parameter, "name");
      // Of the cluster that wrote the file.
      if (name == "internal_cluster_id") continue;
      note(parameter.place, "global parameter '" + name + "' has no meaning here and is left out");
    }
    each(root, "policies", &Adoption::adopt_policy);
    each(root, "operator_policies", &Adoption::adopt_policy);
    each(root, "exchanges", &Adoption::adopt_exchange);
    each(root, "queues", &Adoption::adopt_queue);
    each(root, "bindings", &Adoption::adopt_binding);
  }

 private:
  // False: the item is left out.
  using Adopt = bool (Adoption::*)(YamlNode* item);

  void note(YamlPlace place, const std::string& message) {
    notices_->push_back(place_text(file_, place) + message);
  }

  static YamlNode take(YamlNode* root, std::string_view key) {
    YamlNode* found = find(root, key);
    if (found == nullptr) return {};
    YamlNode value = std::move(*found);
    std::erase_if(root->entries,
                  [key](const YamlEntry& entry) { return same_spelling(entry.key, key); });
    return value;
  }

  void each(YamlNode* root, std::string_view section, Adopt take_item) {
    YamlNode* list = find(root, section);
    if (list == nullptr) return;
    std::erase_if(list->items, [&](YamlNode& item) {
      item.foreign = true;
      std::erase_if(item.entries, [](const YamlEntry& entry) {
        return entry.value.kind == YamlNode::Kind::kNull;
      });
      return item.kind == YamlNode::Kind::kMap && !(this->*take_item)(&item);
    });
  }

  // What some release or plugin has beside them is told once.
  void keep_keys(YamlNode* item, std::string_view section, Names keys, Names silent = {}) {
    std::erase_if(item->entries, [&](const YamlEntry& entry) {
      const auto is_same = [&](std::string_view key) { return same_spelling(entry.key, key); };
      if (std::any_of(keys.begin(), keys.end(), is_same)) return false;
      if (std::any_of(silent.begin(), silent.end(), is_same)) return true;
      if (told_.emplace(section, entry.key).second) {
        note(entry.place, "'" + entry.key + "' in " + std::string(section) +
                              " has no meaning here and is left out");
      }
      return true;
    });
  }

  bool adopt_vhost(YamlNode* vhost) {
    YamlNode metadata = take(vhost, "metadata");
    for (YamlEntry& entry : metadata.entries) {
      if (find(vhost, entry.key) == nullptr) vhost->entries.push_back(std::move(entry));
    }
    YamlNode* type = find(vhost, "default_queue_type");
    if (type != nullptr) type->text = queue_type(type->text);
    if (type != nullptr && !has_word(kQueueTypes, type->text)) {
      take(vhost, "default_queue_type");
    }
    pairs_to_mapping(find(vhost, "limits"));
    keep_keys(vhost, "vhosts", {"name", "description", "tags", "default_queue_type", "limits"},
              {"tracing", "metadata", "cluster_state", "protected_from_deletion"});
    return true;
  }

  bool adopt_user(YamlNode* user) {
    pairs_to_mapping(find(user, "limits"));
    if (find(user, "password_hash") == nullptr) take(user, "hashing_algorithm");
    if (hashes_with_md5(version_) && find(user, "hashing_algorithm") == nullptr &&
        find(user, "password_hash") != nullptr) {
      put_text(user, "hashing_algorithm", "rabbit_password_hashing_md5");
    }
    keep_keys(user, "users",
              {"name", "password", "password_env", "password_file", "password_hash",
               "hashing_algorithm", "tags", "limits"});
    return true;
  }

  bool adopt_permission(YamlNode* permission) {
    keep_keys(permission, "permissions", {"user", "vhost", "configure", "write", "read"});
    return true;
  }

  bool adopt_topic_permission(YamlNode* permission) {
    // Without it the user could do more than the file allows.
    permission->foreign = false;
    keep_keys(permission, "topic_permissions", {"user", "vhost", "exchange", "write", "read"});
    if (!text_of(permission, "exchange").empty()) return true;
    note(permission->place,
         "a topic permission for the default exchange, which is no topic exchange, is left out");
    return false;
  }

  void adopt_parameter(YamlNode* parameter, YamlNode* root) {
    const std::string component = text_of(parameter, "component");
    const std::string name = text_of(parameter, "name");
    const std::string vhost = text_of(parameter, "vhost", "/");
    YamlNode value = take(parameter, "value");
    if (component == "vhost-limits") return put_limits(vhost, std::move(value), root);
    if (component != "operator_policy" && component != "shovel") {
      note(parameter->place, "parameter '" + name + "' of " + component + " in vhost '" + vhost +
                                 "' has no meaning here and is left out");
      return;
    }
    const char* section = component == "shovel" ? "shovels" : "operator_policies";
    if (component == "shovel") {
      YamlNode shovel;
      shovel.kind = YamlNode::Kind::kMap;
      shovel.place = parameter->place;
      shovel.foreign = true;
      put(&shovel, "value", std::move(value));
      value = std::move(shovel);
    }
    put_text(&value, "name", name);
    put_text(&value, "vhost", vhost);
    if (find(root, section) == nullptr) {
      YamlNode list;
      list.kind = YamlNode::Kind::kSequence;
      list.place = parameter->place;
      put(root, section, std::move(list));
    }
    find(root, section)->items.push_back(std::move(value));
  }

  void put_limits(const std::string& name, YamlNode limits, YamlNode* root) {
    YamlNode* vhosts = find(root, "vhosts");
    for (YamlNode& vhost : vhosts == nullptr ? none_ : vhosts->items) {
      if (text_of(&vhost, "name") != name) continue;
      keep_keys(&limits, "vhost-limits", {"max-connections", "max-queues"});
      take(&vhost, "limits");
      put(&vhost, "limits", std::move(limits));
      return;
    }
    note(limits.place,
         "limits of vhost '" + name + "', which the file does not have, are left out");
  }

  bool adopt_policy(YamlNode* policy) {
    keep_keys(policy, "policies",
              {"name", "vhost", "pattern", "apply-to", "priority", "merge", "definition"});
    if (of_one_vhost_) take(policy, "vhost");
    YamlNode* definition = find(policy, "definition");
    pairs_to_mapping(definition);
    if (definition == nullptr || definition->kind != YamlNode::Kind::kMap) return true;
    const std::string name = text_of(policy, "name");
    std::erase_if(definition->entries, [&](const YamlEntry& entry) {
      const PolicyKey* key = find_policy_key(entry.key);
      if (key != nullptr && !key->what.empty()) return false;
      note(entry.place, "'" + entry.key + "' of policy '" + name + "' has no effect here" +
                            (key == nullptr ? " and is left out" : ""));
      return key == nullptr;
    });
    if (!definition->entries.empty()) return true;
    note(policy->place, "nothing is left of policy '" + name + "'");
    return false;
  }

  bool adopt_exchange(YamlNode* exchange) {
    keep_keys(exchange, "exchanges",
              {"name", "vhost", "type", "durable", "auto_delete", "internal", "arguments"});
    const std::string name = text_of(exchange, "name");
    if (contains(kPredeclared, name)) return false;
    const std::string type = text_of(exchange, "type", "direct");
    const bool known = std::any_of(kExchangeTypes.begin(), kExchangeTypes.end(),
                                   [&](auto one) { return same_spelling(type, one); });
    if (known && !name.starts_with("amq.")) return true;
    leave_out(exchange, "exchange", known ? "its name is reserved" : "there is no type " + type);
    return false;
  }

  bool adopt_queue(YamlNode* queue) {
    const std::string name = text_of(queue, "name");
    YamlNode* arguments = find(queue, "arguments");
    const std::string type = arguments == nullptr ? "" : text_of(arguments, "x-queue-type");
    const std::string listed(queue_type(text_of(queue, "type")));
    if (type.empty() && (listed == "quorum" || listed == "stream")) {
      YamlNode all = take(queue, "arguments");
      all.kind = YamlNode::Kind::kMap;
      put_text(&all, "x-queue-type", listed);
      put(queue, "arguments", std::move(all));
    }
    keep_keys(queue, "queues", {"name", "vhost", "durable", "auto_delete", "arguments"}, {"type"});
    if (!name.starts_with("amq.")) return true;
    leave_out(queue, "queue", "a client's own, by its name");
    return false;
  }

  void leave_out(YamlNode* item, const char* kind, const std::string& why) {
    const std::string name = text_of(item, "name");
    const std::string vhost = text_of(item, "vhost", "/");
    note(item->place, std::string(kind) + " '" + name + "' in vhost '" + vhost + "' is left out, " +
                          "with its bindings: " + why);
    left_out_.emplace(kind, vhost, name);
  }

  bool adopt_binding(YamlNode* binding) {
    keep_keys(binding, "bindings",
              {"source", "vhost", "destination", "destination_type", "routing_key", "arguments"},
              {"properties_key"});
    const std::string vhost = text_of(binding, "vhost", "/");
    const std::string source = text_of(binding, "source");
    // Each queue has one to the default exchange, which some tools write down.
    if (source.empty()) return false;
    if (source == "amq.rabbitmq.event" || source == "amq.rabbitmq.log") {
      note(binding->place,
           "a binding to " + source + " is left out: there is no such exchange here");
      return false;
    }
    return !left_out_.contains({"exchange", vhost, source}) &&
           !left_out_.contains({text_of(binding, "destination_type", "queue"), vhost,
                                text_of(binding, "destination")});
  }

  const std::string& file_;
  std::vector<std::string>* const notices_;
  std::string version_;
  bool of_one_vhost_ = false;
  std::set<std::pair<std::string, std::string>> told_;                    // section and key
  std::set<std::tuple<std::string, std::string, std::string>> left_out_;  // kind, vhost and name
  std::vector<YamlNode> none_;
};

}  // namespace

bool has_only_definitions(const YamlNode& root) {
  return std::all_of(root.entries.begin(), root.entries.end(),
                     [](const YamlEntry& entry) { return contains(kExportSections, entry.key); });
}

bool is_rabbitmq_export(const YamlNode& root) {
  return std::any_of(root.entries.begin(), root.entries.end(), [](const YamlEntry& entry) {
    return contains(kAboutTheFile, entry.key) || entry.key == "parameters" ||
           entry.key == "global_parameters";
  });
}

void adopt_rabbitmq_definitions(YamlNode* root, const std::string& file,
                                std::span<const std::string_view> own_keys,
                                std::vector<std::string>* notices) {
  Adoption(file, notices).adopt(root, own_keys);
}

}  // namespace leveret::config
