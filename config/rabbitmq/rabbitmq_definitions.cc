#include "config/rabbitmq/rabbitmq_definitions.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <string_view>
#include <tuple>
#include <utility>

#include "config/model/arguments.h"
#include "config/model/exchange_rules.h"
#include "config/model/link_sections.h"
#include "config/model/links_stopped.h"
#include "config/model/password.h"
#include "config/model/setting_table.h"
#include "config/model/vhost_limits.h"
#include "config/yaml/yaml_arguments.h"
#include "config/yaml/yaml_loader.h"
#include "protocol/base/base64.h"
#include "protocol/base/spelling.h"
#include "protocol/base/words.h"

namespace leveret::config {

namespace {

// Keys that only describe the export, such as the version that wrote it.
constexpr auto kAboutTheFile = std::to_array<std::string_view>(
    {"rabbit_version", "rabbitmq_version", "product_name", "product_version",
     "rabbitmq_definition_format", "original_vhost_name"});
constexpr auto kExportSections = std::to_array<std::string_view>(
    {"vhosts", "users", "permissions", "topic_permissions", "policies", "operator_policies",
     "exchanges", "queues", "bindings", "shovels", "federation_upstreams",
     "federation_upstream_sets"});
// RabbitMQ predeclares this exchange, and Leveret does not have it.
constexpr std::string_view kLogExchange = "amq.rabbitmq.log";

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

// The export of a single vhost names that vhost only in its policies. Such an export is loaded into
// the default vhost.
bool is_of_one_vhost(YamlNode* root) {
  YamlNode* queues = find(root, "queues");
  return is_rabbitmq_export(*root) && find(root, "vhosts") == nullptr && queues != nullptr &&
         std::none_of(queues->items.begin(), queues->items.end(),
                      [](YamlNode& queue) { return find(&queue, "vhost") != nullptr; });
}

// Names of queue types are also those of RabbitMQ's modules: rabbit_quorum_queue.
std::string_view queue_type(std::string_view text) {
  for (const std::string_view type : {"classic", "quorum", "stream"}) {
    if (text.find(type) != text.npos) return type;
  }
  return text;
}

YamlNode take(YamlNode* node, std::string_view key) {
  YamlNode* found = find(node, key);
  if (found == nullptr) return {};
  YamlNode value = std::move(*found);
  std::erase_if(node->entries,
                [key](const YamlEntry& entry) { return same_spelling(entry.key, key); });
  return value;
}

YamlNode empty_node(YamlNode::Kind kind, YamlPlace place) {
  YamlNode node;
  node.kind = kind;
  node.place = place;
  return node;
}

void drop_if_empty(YamlNode* node, std::string_view key) {
  const YamlNode* value = find(node, key);
  if (value != nullptr && value->kind == YamlNode::Kind::kScalar && value->text.empty())
    take(node, key);
}

// RabbitMQ takes any negative number for no limit.
void adopt_limits(YamlNode* limits) {
  if (limits == nullptr) return;
  pairs_to_mapping(limits);
  for (YamlEntry& entry : limits->entries) {
    if (whole_number<std::int64_t>(entry.value.text).value_or(0) < 0) entry.value.text = "-1";
  }
}

// RabbitMQ takes a tag that is empty or repeated.
void adopt_tags(YamlNode* tags) {
  if (tags == nullptr) return;
  if (tags->kind == YamlNode::Kind::kScalar) {
    tags->kind = YamlNode::Kind::kSequence;
    for (const std::string& word : split_words(std::exchange(tags->text, {}), ",")) {
      const std::size_t first = word.find_first_not_of(' ');
      if (first == word.npos) continue;
      tags->items.push_back(empty_node(YamlNode::Kind::kScalar, tags->place));
      tags->items.back().text = word.substr(first, word.find_last_not_of(' ') + 1 - first);
    }
  }
  std::set<std::string> seen{""};
  std::erase_if(tags->items, [&seen](const YamlNode& tag) {
    return tag.kind == YamlNode::Kind::kScalar && !seen.insert(tag.text).second;
  });
}

bool is_near_name(std::string_view given, std::string_view known) {
  return std::max(given.size(), known.size()) - std::min(given.size(), known.size()) <= 2 &&
         edit_distance(given, known, /*swap_is_one_edit=*/true) <= 2;
}

// Adopts the items of a whole file, and moves parameters to where the configuration has them.
class Adoption {
 public:
  Adoption(YamlNode* root, const std::string& file, std::vector<std::string>* notices,
           std::vector<SkippedEntry>* skipped)
      : root_(root),
        file_(file),
        notices_(notices),
        skipped_(skipped),
        items_([this](YamlPlace place, RabbitmqItems::Loss loss, const std::string& text) {
          is_harmless_ = loss == RabbitmqItems::Loss::kHarmless;
          note(place, text);
        }) {}

  void adopt(std::span<const std::string_view> own_keys) {
    const bool of_one_vhost = is_of_one_vhost(root_);
    YamlNode parameters = take(root_, "parameters");
    YamlNode global_parameters = take(root_, "global_parameters");
    std::erase_if(root_->entries, [&](const YamlEntry& entry) {
      if (contains(kAboutTheFile, entry.key)) return true;
      const auto is_same = [&](std::string_view key) { return same_spelling(entry.key, key); };
      const bool known = std::any_of(kExportSections.begin(), kExportSections.end(), is_same) ||
                         std::any_of(own_keys.begin(), own_keys.end(), is_same);
      if (known) return false;
      note(entry.place, "'" + entry.key + "' has no meaning here and is left out");
      skip_misspelt_section(entry);
      return true;
    });
    for (const std::string_view section : kExportSections) {
      YamlNode* list = find(root_, section);
      if (list == nullptr || find_link_section(section) != nullptr) continue;
      std::erase_if(list->items, [&](YamlNode& item) {
        item.foreign = true;
        if (item.kind != YamlNode::Kind::kMap) return false;
        if (of_one_vhost && section.ends_with("policies")) take(&item, "vhost");
        return adopt_item(section, &item) != section;
      });
    }
    for (YamlNode& parameter : parameters.items) {
      const std::string_view section = adopt_item("parameters", &parameter);
      if (section == RabbitmqItems::kVhostLimits) {
        put_limits(&parameter);
      } else if (section != RabbitmqItems::kLeftOut) {
        append(section, std::move(parameter));
      }
    }
    for (YamlNode& parameter : global_parameters.items) {
      if (items_.adopt("global_parameters", &parameter) == RabbitmqItems::kImplied) continue;
      note(parameter.place, "global parameter '" + text_of(&parameter, "name") +
                                "' is left out: the configuration has no global parameters; "
                                "set it with set_global_parameter, or import the file");
    }
  }

 private:
  std::string_view adopt_item(std::string_view section, YamlNode* item) {
    is_harmless_ = false;
    const std::string_view result = items_.adopt(section, item);
    if (result == RabbitmqItems::kLeftOut && !is_harmless_) skip(section, item);
    if (result != RabbitmqItems::kLeftOut && result != RabbitmqItems::kImplied &&
        !items_.misspelt_keys().empty())
      note_misread(result, *item);
    return result;
  }

  void note_misread(std::string_view section, const YamlNode& item) {
    const bool is_limits = section == RabbitmqItems::kVhostLimits;
    SkippedEntry entry = skipped_entry(is_limits ? "vhosts" : section, item, file_);
    if (const YamlNode* vhost = value_of(item, "vhost"); is_limits)
      entry.identity[1] = vhost == nullptr ? "/" : vhost->text;
    std::ranges::transform(entry.identity, entry.read_as.begin(),
                           [](const auto& part) { return part.value_or(""); });
    for (const std::string_view key : items_.misspelt_keys()) {
      entry.misspelt_keys.append("\n").append(key);
      if (key == "vhost") entry.identity[0].reset();
      if (key == "routing_key") entry.identity[3].reset();
    }
    skipped_->push_back(std::move(entry));
  }

  void skip(std::string_view section, YamlNode* item) {
    if (section != "parameters") return skipped_->push_back(skipped_entry(section, *item, file_));
    // An operator policy has lost its component by now.
    const std::string component = text_of(item, "component", "operator_policy");
    for (const LinkSection& link : kLinkSections) {
      if (is_near_name(component, link.component)) return skip(link.key, item);
    }
    if (is_near_name(component, "operator_policy")) skip("operator_policies", item);
  }

  void skip_misspelt_section(const YamlEntry& entry) {
    std::string_view meant = nearest_name(entry.key, kExportSections);
    if (is_near_name(entry.key, "parameters")) meant = "parameters";
    if (meant.empty()) return;
    for (YamlNode item : entry.value.items) skip(meant, &item);
  }

  void note(YamlPlace place, const std::string& message) {
    notices_->push_back(place_text(file_, place) + message);
  }

  void append(std::string_view section, YamlNode item) {
    if (find(root_, section) == nullptr)
      put(root_, std::string(section), empty_node(YamlNode::Kind::kSequence, item.place));
    find(root_, section)->items.push_back(std::move(item));
  }

  void put_limits(YamlNode* parameter) {
    const std::string name = text_of(parameter, "vhost", "/");
    if (YamlNode* vhosts = find(root_, "vhosts")) {
      for (YamlNode& vhost : vhosts->items) {
        if (text_of(&vhost, "name") != name) continue;
        take(&vhost, "limits");
        return put(&vhost, "limits", take(parameter, "limits"));
      }
    }
    note(parameter->place,
         "limits of vhost '" + name + "', which the file does not have, are left out");
  }

  YamlNode* const root_;
  const std::string& file_;
  std::vector<std::string>* const notices_;
  std::vector<SkippedEntry>* const skipped_;
  bool is_harmless_ = false;  // what the last note about an item has said
  RabbitmqItems items_;
};

}  // namespace

std::string_view algorithm_of_hash(std::string_view password_hash) {
  constexpr std::size_t kSaltBytes = 4;
  const std::size_t bytes = decode_base64(password_hash).value_or("").size();
  if (bytes == kSaltBytes + 64) return kSaltedSha512;
  // Releases before 3.6 had no other algorithm, and exported no name.
  if (bytes == kSaltBytes + 16) return "rabbit_password_hashing_md5";
  return kSaltedSha256;
}

const YamlNode* value_of(const YamlNode& item, std::string_view key) {
  for (const YamlEntry& entry : item.entries) {
    if (entry.value.kind != YamlNode::Kind::kNull && same_spelling(entry.key, key))
      return &entry.value;
  }
  return nullptr;
}

std::string_view RabbitmqItems::adopt(std::string_view section, YamlNode* item) {
  item->foreign = true;
  std::erase_if(item->entries,
                [](const YamlEntry& entry) { return entry.value.kind == YamlNode::Kind::kNull; });
  pairs_to_mapping(find(item, "arguments"));
  misspelt_keys_.clear();
  if (section == "parameters") return adopt_parameter(item);
  if (section == "exchanges") return adopt_exchange(item);
  if (section == "bindings") return adopt_binding(item);
  if (section == "queues") return adopt_queue(item) ? section : kLeftOut;
  if (section == "topic_permissions") return adopt_topic_permission(item) ? section : kLeftOut;
  if (section.ends_with("policies")) return adopt_policy(item) ? section : kLeftOut;
  if (section == "vhosts") adopt_vhost(item);
  if (section == "users") adopt_user(item);
  if (section == "permissions")
    keep_keys(item, section, {"user", "vhost", "configure", "write", "read"});
  // This parameter identifies the cluster which has written the file.
  if (section == "global_parameters" && text_of(item, "name") == "internal_cluster_id")
    return kImplied;
  // An export of a restored copy must not stop the links of the broker that imports it.
  if (section == "global_parameters" && text_of(item, "name") == kLinksStoppedParameter)
    return kImplied;
  return section;
}

// A key that some release or plugin has beside `keys` is reported once for each section.
void RabbitmqItems::keep_keys(YamlNode* item, std::string_view section, Names keys, Names silent) {
  note_misspelt_keys(item, keys);
  std::erase_if(item->entries, [&](const YamlEntry& entry) {
    if (contains(keys, entry.key)) return false;
    const auto is_same = [&](std::string_view key) { return same_spelling(entry.key, key); };
    if (std::any_of(keys.begin(), keys.end(), is_same)) return false;
    if (std::any_of(silent.begin(), silent.end(), is_same)) return true;
    if (reported_.emplace(section, entry.key).second) {
      note_(entry.place, Loss::kHarmless,
            "'" + entry.key + "' in " + std::string(section) +
                " has no meaning here and is left out");
    }
    return true;
  });
}

void RabbitmqItems::note_misspelt_keys(const YamlNode* mapping,
                                       std::span<const std::string_view> known) {
  if (mapping == nullptr) return;
  for (const YamlEntry& entry : mapping->entries) {
    const auto is_same = [&entry](std::string_view key) { return same_spelling(entry.key, key); };
    if (contains(known, entry.key) || std::ranges::any_of(known, is_same)) continue;
    for (const std::string_view key : known) {
      if (is_near_name(entry.key, key) && value_of(*mapping, key) == nullptr)
        misspelt_keys_.insert(key);
    }
  }
}

void RabbitmqItems::adopt_vhost(YamlNode* vhost) {
  YamlNode metadata = take(vhost, "metadata");
  pairs_to_mapping(&metadata);
  for (const char* key : {"description", "tags", "default_queue_type", "protected_from_deletion"}) {
    if (has_key(metadata, key) && !has_key(*vhost, key)) put(vhost, key, take(&metadata, key));
  }
  const std::string about = " of vhost '" + text_of(vhost, "name") + "'";
  if (YamlNode* type = find(vhost, "default_queue_type")) {
    type->text = std::string(queue_type(type->text));
    if (!has_word(kQueueTypes, type->text)) {
      if (type->text != "undefined" && !type->text.empty()) {
        note_(
            type->place, Loss::kUnsupported,
            "the default_queue_type" + about + " is left out; expected classic, quorum or stream");
      }
      take(vhost, "default_queue_type");
    }
  }
  adopt_limits(find(vhost, "limits"));
  adopt_tags(find(vhost, "tags"));
  keep_keys(vhost, "vhosts",
            {"name", "description", "tags", "default_queue_type", "limits",
             "protected_from_deletion", "tracing"},
            {"cluster_state"});
}

void RabbitmqItems::adopt_user(YamlNode* user) {
  adopt_limits(find(user, "limits"));
  adopt_tags(find(user, "tags"));
  for (const char* key : {"password", "password_hash", "hashing_algorithm"})
    drop_if_empty(user, key);
  if (!has_key(*user, "password_hash")) {
    take(user, "hashing_algorithm");
    // Such a user logs in with a certificate.
    if (!has_key(*user, "password") && !has_key(*user, "password_env") &&
        !has_key(*user, "password_file")) {
      put_text(user, "password_hash", "");
    }
  } else if (!has_key(*user, "hashing_algorithm")) {
    put_text(user, "hashing_algorithm",
             std::string(algorithm_of_hash(text_of(user, "password_hash"))));
  }
  keep_keys(user, "users",
            {"name", "password", "password_env", "password_file", "password_hash",
             "hashing_algorithm", "tags", "limits"});
}

bool RabbitmqItems::adopt_topic_permission(YamlNode* permission) {
  // An invalid topic permission is an error: skipping it would allow more than the file does.
  permission->foreign = false;
  keep_keys(permission, "topic_permissions", {"user", "vhost", "exchange", "write", "read"});
  if (!has_key(*permission, "exchange") || !text_of(permission, "exchange", "?").empty())
    return true;
  note_(permission->place, Loss::kHarmless,
        "a topic permission for the default exchange, which is not a topic exchange, is left out");
  return false;
}

std::string_view RabbitmqItems::adopt_parameter(YamlNode* parameter) {
  const std::string component = text_of(parameter, "component");
  const std::string name = text_of(parameter, "name");
  const std::string vhost = text_of(parameter, "vhost", "/");
  for (const LinkSection& section : kLinkSections) {
    if (component != section.component) continue;
    keep_keys(parameter, "parameters", {"name", "vhost", "value", "maker"}, {"component"});
    return section.key;
  }
  YamlNode value = take(parameter, "value");
  pairs_to_mapping(&value);
  if (component == kVhostLimits) {
    std::apply([&](const auto&... key) { keep_keys(&value, kVhostLimits, {key.api_name...}); },
               kVhostLimitKeys);
    adopt_limits(&value);
    put(parameter, "limits", std::move(value));
    return kVhostLimits;
  }
  if (component == "operator_policy") {
    *parameter = std::move(value);
    take(parameter, "name");
    take(parameter, "vhost");
    put_text(parameter, "name", name);
    put_text(parameter, "vhost", vhost);
    return adopt("operator_policies", parameter);
  }
  note_(parameter->place, Loss::kUnsupported,
        "parameter '" + name + "' of " + component + " in vhost '" + vhost +
            "' is left out: this component is not supported");
  return kLeftOut;
}

bool RabbitmqItems::adopt_policy(YamlNode* policy) {
  keep_keys(policy, "policies",
            {"name", "vhost", "pattern", "apply-to", "priority", "merge", "definition"});
  drop_if_empty(policy, "apply-to");
  YamlNode* definition = find(policy, "definition");
  pairs_to_mapping(definition);
  if (definition == nullptr || definition->kind != YamlNode::Kind::kMap) return true;
  static const auto kPolicyKeys = policy_key_names();
  note_misspelt_keys(definition, kPolicyKeys);
  const std::string name = text_of(policy, "name");
  std::erase_if(definition->entries, [&](const YamlEntry& entry) {
    const Setting* key = find_policy_key(entry.key);
    if (key != nullptr && !key->policy.what.empty()) return false;
    note_(entry.place, key == nullptr ? Loss::kUnsupported : Loss::kHarmless,
          "'" + entry.key + "' of policy '" + name + "' has no effect here" +
              (key == nullptr ? " and is left out" : ""));
    return key == nullptr;
  });
  if (!definition->entries.empty()) return true;
  note_(policy->place, Loss::kUnsupported, "nothing is left of policy '" + name + "'");
  return false;
}

std::string_view RabbitmqItems::adopt_exchange(YamlNode* exchange) {
  keep_keys(exchange, "exchanges",
            {"name", "vhost", "type", "durable", "auto_delete", "internal", "arguments"});
  static const auto kArguments = exchange_argument_names();
  note_misspelt_keys(find(exchange, "arguments"), kArguments);
  const std::string name = text_of(exchange, "name");
  if (has_key(*exchange, "name") && (name.empty() || is_predeclared_exchange(name) ||
                                     name == kEventExchange || name == kLogExchange))
    return kImplied;
  const std::string type = text_of(exchange, "type", "direct");
  const auto is_type = [&type](auto one) { return same_spelling(type, one); };
  if (name.starts_with("amq.")) {
    leave_out(exchange, "exchange", Loss::kHarmless, "its name is reserved");
  } else if (std::none_of(kExchangeTypes.begin(), kExchangeTypes.end(), is_type)) {
    leave_out(exchange, "exchange", Loss::kUnsupported, "unknown exchange type '" + type + "'");
  } else {
    return "exchanges";
  }
  return kLeftOut;
}

bool RabbitmqItems::adopt_queue(YamlNode* queue) {
  const std::string name = text_of(queue, "name");
  YamlNode* arguments = find(queue, "arguments");
  static const auto kArguments = queue_argument_names();
  note_misspelt_keys(arguments, kArguments);
  const bool names_type = arguments != nullptr && find(arguments, "x-queue-type") != nullptr;
  const bool takes_type = arguments == nullptr || arguments->kind == YamlNode::Kind::kMap;
  const std::string listed(queue_type(text_of(queue, "type")));
  // Any other word is passed on as well, so that a typo is refused and makes no classic queue.
  if (!names_type && takes_type && !listed.empty() && listed != "classic") {
    YamlNode all = take(queue, "arguments");
    all.kind = YamlNode::Kind::kMap;
    put_text(&all, "x-queue-type", listed);
    put(queue, "arguments", std::move(all));
  }
  keep_keys(queue, "queues", {"name", "vhost", "durable", "auto_delete", "arguments"}, {"type"});
  if (!name.starts_with("amq.")) return true;
  leave_out(queue, "queue", Loss::kHarmless, "a client's own, by its name");
  return false;
}

void RabbitmqItems::leave_out(YamlNode* item, const char* kind, Loss loss, const std::string& why) {
  const std::string name = text_of(item, "name");
  const std::string vhost = text_of(item, "vhost", "/");
  note_(item->place, loss,
        std::string(kind) + " '" + name + "' in vhost '" + vhost +
            "' is left out, with its bindings: " + why);
  left_out_.emplace(kind, vhost, name);
}

std::string_view RabbitmqItems::adopt_binding(YamlNode* binding) {
  // RabbitMQ exports the bindings of a link's exchange, but not the exchange itself.
  if (belongs_to_downstream(text_of(binding, "source")) ||
      belongs_to_downstream(text_of(binding, "destination")))
    return kImplied;
  keep_keys(binding, "bindings",
            {"source", "vhost", "destination", "destination_type", "routing_key", "arguments"},
            {"properties_key"});
  const std::string vhost = text_of(binding, "vhost", "/");
  const std::string source = text_of(binding, "source");
  const std::string kind = text_of(binding, "destination_type", "queue");
  const std::string destination = text_of(binding, "destination");
  // Every queue is bound to the default exchange, and some tools export that binding.
  if (has_key(*binding, "source") && source.empty()) return kImplied;
  if (source == kLogExchange) {
    note_(binding->place, Loss::kHarmless,
          "a binding to " + source + " is left out: there is no such exchange here");
    return kLeftOut;
  }
  if (left_out_.contains({"exchange", vhost, source}) ||
      left_out_.contains({kind, vhost, destination})) {
    return kLeftOut;
  }
  if (kind != "queue" || !destination.starts_with("amq.")) return "bindings";
  note_(binding->place, Loss::kHarmless,
        "a binding of queue '" + destination + "' is left out: that queue is server-named");
  return kLeftOut;
}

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

SkippedEntry skipped_entry(std::string_view section, const YamlNode& item,
                           const std::string& file) {
  const auto text = [&item](const char* key, const std::optional<std::string>& otherwise = {}) {
    const YamlNode* value = value_of(item, key);
    if (value == nullptr) return otherwise;
    return value->kind == YamlNode::Kind::kScalar ? std::optional(value->text) : std::nullopt;
  };
  SkippedEntry entry{std::string(section),
                     {text("vhost", "/"), text("name"), "", ""},
                     place_text(file, item.place)};
  auto& [vhost, name, destination, key] = entry.identity;
  if (item.kind == YamlNode::Kind::kScalar) name = item.text;
  if (section == "vhosts" || section == "users") vhost = "";
  if (section.ends_with("permissions")) name = text("user");
  if (section == "bindings") {
    name = text("source");
    destination = text("destination");
    key = text("routing_key", "");
  }
  return entry;
}

void adopt_rabbitmq_definitions(YamlNode* root, const std::string& file,
                                std::span<const std::string_view> own_keys,
                                std::vector<std::string>* notices,
                                std::vector<SkippedEntry>* skipped) {
  std::vector<SkippedEntry> unused;
  Adoption(root, file, notices, skipped != nullptr ? skipped : &unused).adopt(own_keys);
}

}  // namespace leveret::config
