#include "server/management/api/definitions/import.h"

#include <algorithm>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <iterator>
#include <set>
#include <utility>

#include "config/model/exchange_types.h"
#include "config/model/link_sections.h"
#include "config/model/vhost_limits.h"
#include "config/rabbitmq/subscription_queues.h"
#include "config/yaml/yaml_arguments.h"
#include "config/yaml/yaml_loader.h"
#include "config/yaml/yaml_users.h"
#include "exchange/types/mqtt_binding.h"
#include "exchange/types/mqtt_filters.h"
#include "protocol/base/spelling.h"
#include "protocol/base/words.h"
#include "server/management/api/definitions/import_values.h"

namespace leveret::server {
namespace {

using Outcome = Import::Outcome;
using config::RabbitmqItems;
using config::YamlNode;

// The sections whose objects an import into one vhost takes, and the others.
constexpr std::array kVhostSections{"policies",
                                    "operator_policies",
                                    "parameters",
                                    "shovels",
                                    "federation_upstreams",
                                    "federation_upstream_sets",
                                    "queues",
                                    "exchanges",
                                    "bindings"};
constexpr std::array kBrokerSections{"vhosts", "users", "permissions", "topic_permissions",
                                     "global_parameters"};

// A request has no file name and no lines.
const std::string& no_file() {
  static const std::string kName;
  return kName;
}

std::string without_place(std::string message) {
  for (const std::string& start :
       {config::place_text(no_file(), {}), std::string("the document: ")}) {
    if (message.starts_with(start)) message.erase(0, start.size());
  }
  return fmt::to_string(fmt::join(split_words(message, "\n"), ": "));
}

// For messages. Empty if the field is missing or is not text.
std::string shown_field(const JsonFields& json, const char* key) {
  const auto value = json.find(key);
  return std::string(value ? value->string().value_or("").substr(0, UINT8_MAX) : "");
}

std::string describe(const std::string& kind, const JsonFields& json) {
  const auto text = [&json](const char* key) { return shown_field(json, key); };
  if (kind == "binding")
    return fmt::format("binding from '{}' to '{}' with key '{}'", text("source"),
                       text("destination"), text("routing_key"));
  if (kind.ends_with("permission")) return fmt::format("{} of user '{}'", kind, text("user"));
  return fmt::format("{} '{}'", kind == "parameter" ? text("component") : kind, text("name"));
}

// Bindings are compared as JSON, because an export does not keep the widths of numbers.
std::string binding_as_json(const std::string& vhost, const exchange::Binding& binding) {
  return json_object([&](JsonWriter& out) { write_fields(out.field("vhost", vhost), binding); });
}

// The readers also take a number or a boolean as a name.
std::string value_as_name(const protocol::FieldValue& value) {
  if (value.string()) return std::string(value.payload);
  if (value.table() || value.array()) return "";
  const std::string table = protocol::FieldTableBuilder().value("name", value).take();
  const YamlNode tree = tree_of(protocol::FieldTable(table), Import::kValuesMax);
  return tree.entries.empty() ? "" : tree.entries.front().value.text;
}

void add_remark(Import::Item& item, std::string_view text) {
  item.remark.append(item.remark.empty() ? "" : "; ").append(text);
}

void note_difference(Import::Item& item, const char* what, const auto& here, const auto& imported) {
  if (here == imported) return;
  item.outcome = Outcome::kConflict;
  item.remark = fmt::format("{} is {} here and {} in the import", what, here, imported);
}

void set_vhost_of(YamlNode* object, const std::string& vhost) {
  std::erase_if(object->entries, [](const auto& entry) { return entry.key == "vhost"; });
  YamlNode name;
  name.kind = YamlNode::Kind::kScalar;
  name.text = vhost;
  object->entries.push_back({"vhost", {}, std::move(name)});
}

// Reads "60s" and the like in arguments, as the configuration does.
void read_units(std::string_view section, YamlNode* object, Import::Item& item) {
  const YamlNode* table = config::value_of(*object, "arguments");
  if (table == nullptr) table = config::value_of(*object, "definition");
  if (table == nullptr || table->entries.empty()) return;
  YamlNode root;
  root.entries.push_back({std::string(section), {}, {}});
  std::vector<YamlNode>& list = root.entries.front().value.items;
  list.push_back(std::move(*object));
  std::vector<std::string> notices;
  config::read_known_arguments(&root, no_file(), &notices);
  *object = std::move(list.front());
  for (const std::string& notice : notices) add_remark(item, without_place(notice));
}

// Sets *limit to `given` if the file names it, and lists it even if it is unlimited.
void take_limit(const YamlNode* limits, const char* key, std::int64_t given, std::int64_t* limit) {
  if (limits != nullptr && config::has_key(*limits, key))
    *limit = given < 0 ? config::kSetUnlimited : given;
}

void refuse_publish_limits(const config::PublishLimits& limits) {
  if (limits != config::PublishLimits())
    throw std::invalid_argument("a publish rate limit can be set only in the configuration file");
}

void replace_limits(const YamlNode* named, const config::VhostLimits& given,
                    config::VhostLimits* limits) {
  refuse_publish_limits(given.publish);
  *limits = {.publish = limits->publish};
  for (const config::VhostLimitKey& key : config::kVhostLimitKeys)
    take_limit(named, key.yaml_key, given.*key.member, &(limits->*key.member));
}

bool has_administrator_with_password(const config::Catalog& catalog) {
  return std::any_of(catalog.users.begin(), catalog.users.end(), [](const auto& entry) {
    return !entry.second.password_hash.empty() && has_word(entry.second.tags, "administrator");
  });
}

}  // namespace

Import::Import(const JsonFields& json, std::optional<std::string> vhost, Context context)
    : vhost_(std::move(vhost)),
      context_(std::move(context)),
      format_([this](config::YamlPlace, RabbitmqItems::Loss loss, const std::string& text) {
        note(loss, text);
      }) {
  // As in the configuration, topic-permissions is topic_permissions.
  const auto objects_of = [&json](const char* section) {
    std::vector<JsonFields> all;
    for (const auto& entry : json.all()) {
      if (!same_spelling(entry.name, section)) continue;
      std::vector<JsonFields> some = json.objects(entry.name);
      std::move(some.begin(), some.end(), std::back_inserter(all));
    }
    return all;
  };
  for (const char* section : kVhostSections) sections_[section] = objects_of(section);
  for (const char* section : kBrokerSections) {
    sections_[section] = objects_of(section);
    if (!vhost_ || std::exchange(sections_[section], {}).empty()) continue;
    items.push_back({section, Outcome::kConflict, "an import into one vhost leaves them out"});
  }
  const auto is_section = [this](std::string_view key) {
    return std::any_of(sections_.begin(), sections_.end(),
                       [key](const auto& it) { return same_spelling(it.first, key); });
  };
  for (const auto& [key, value] : json.all()) {
    if (value.array() && !value.payload.empty() && !is_section(key))
      items.push_back({fmt::format("'{}'", key), Outcome::kConflict, "there is no such section"});
  }
}

void Import::each(const std::string& section, const std::string& kind, const Take& take) {
  for (const JsonFields& json : std::exchange(sections_[section], {})) {
    Item& item = items.emplace_back(Item{describe(kind, json)});
    try {
      read_one(section, json, item, take);
    } catch (const std::invalid_argument& error) {
      item = {item.object, Outcome::kRefused, without_place(error.what())};
    } catch (const config::ConfigError& error) {
      item = {item.object, Outcome::kRefused, without_place(error.what())};
    }
  }
}

void Import::read_one(const std::string& section, const JsonFields& json, Item& item,
                      const Take& take) {
  YamlNode object = tree_of(json.all(), kValuesMax);
  if (has_word(kVhostSections, section) || section.ends_with("permissions")) {
    // The configuration would take "/". Here the export of one vhost would end up in the wrong one.
    const std::string vhost = vhost_ ? *vhost_ : json.name("vhost");
    item.object += " in vhost '" + vhost + "'";
    if (find_vhost(vhost) == nullptr) throw std::invalid_argument("there is no such vhost");
    set_vhost_of(&object, vhost);
  }
  const bool names_password =
      config::has_key(object, "password") || config::has_key(object, "password_hash");
  const std::string_view belongs = format_.adopt(section, &object);
  if (item.outcome == Outcome::kRefused) return;
  if (belongs == RabbitmqItems::kImplied) {
    item.outcome = Outcome::kSame;
  } else if (belongs == RabbitmqItems::kLeftOut) {
    item.outcome = Outcome::kConflict;
    if (item.remark.empty()) item.remark = "its source or its destination is left out";
  } else {
    read_units(belongs, &object, item);
    take({item, json, belongs, config::YamlValue(no_file(), object, ""), names_password});
  }
}

void Import::note(RabbitmqItems::Loss loss, const std::string& text) {
  // The item names its object already, and a refused import leaves nothing out.
  const std::string& object = items.back().object;
  const std::size_t reason = text.find(": ", object.size());
  const bool repeats =
      loss == RabbitmqItems::Loss::kUnsupported && text.starts_with(object) && reason != text.npos;
  add_remark(items.back(), repeats ? text.substr(reason + 2) : text);
  if (loss == RabbitmqItems::Loss::kUnsupported) items.back().outcome = Outcome::kRefused;
}

template <typename Definition>
void Import::put(Item& item, config::Keyed<Definition> config::Catalog::*kind,
                 const Definition& wanted) {
  const config::CatalogKey key = config::catalog_key(wanted);
  if (const auto* here = (catalog_.*kind).get(key))
    item.outcome = *here == wanted ? Outcome::kSame : Outcome::kChanged;
  if (item.outcome == Outcome::kSame) return;
  if ((context_.declared.*kind).declares(key)) {
    item = {item.object, Outcome::kConflict, "it is declared differently in " + context_.file};
  } else {
    (catalog_.*kind).put(wanted);
  }
}

// An existing vhost or user keeps what the file does not mention.
void Import::add_vhost(const Entry& entry) {
  const config::VhostDefinition given = read_vhost(entry.value);
  const YamlNode& node = entry.value.node();
  config::VhostDefinition wanted = known_or_new(catalog_.vhosts, {given.name});
  wanted.name = given.name;
  if (config::has_key(node, "description")) wanted.description = given.description;
  if (config::has_key(node, "tags")) wanted.tags = given.tags;
  if (config::has_key(node, "default_queue_type"))
    wanted.default_queue_type = given.default_queue_type;
  if (config::has_key(node, "protected_from_deletion"))
    wanted.protected_from_deletion = given.protected_from_deletion;
  if (config::has_key(node, "tracing")) wanted.tracing = given.tracing;
  const YamlNode* limits = config::value_of(node, "limits");
  if (limits != nullptr && !limits->entries.empty())
    replace_limits(limits, given.limits, &wanted.limits);
  put(entry.item, &config::Catalog::vhosts, wanted);
}

void Import::add_user(const Entry& entry) {
  const YamlNode& node = entry.value.node();
  // They would let an administrator read the files and the environment of the broker.
  if (config::has_key(node, "password_file") || config::has_key(node, "password_env")) {
    throw std::invalid_argument(
        "password_file and password_env work only in the configuration; expected password or "
        "password_hash");
  }
  const config::UserDefinition given = config::read_user(entry.value);
  refuse_publish_limits(given.limits.publish);
  config::UserDefinition wanted = known_or_new(catalog_.users, {given.name});
  wanted.name = given.name;
  if (config::has_key(node, "tags")) wanted.tags = given.tags;
  const YamlNode* limits = config::value_of(node, "limits");
  take_limit(limits, "max_connections", given.limits.max_connections,
             &wanted.limits.max_connections);
  take_limit(limits, "max_channels", given.limits.max_channels, &wanted.limits.max_channels);
  if (const YamlNode* password = config::value_of(node, "password")) {
    set_password(wanted, password->text, context_.hashing);
  } else if (entry.names_password || !has_user(given.name)) {
    if (given.password_hash.empty() && !wanted.password_hash.empty())
      add_remark(entry.item, "its password is removed, because the import has an empty one");
    wanted.password_hash = given.password_hash;
    wanted.hashing_algorithm = given.hashing_algorithm;
  }
  put(entry.item, &config::Catalog::users, wanted);
}

void Import::add_permission(const Entry& entry) {
  config::PermissionDefinition wanted = read_permission(entry.value);
  wanted.built_in = known_or_new(catalog_.permissions, config::catalog_key(wanted)).built_in;
  put(entry.item, &config::Catalog::permissions, wanted);
}

void Import::add_topic_permissions() {
  std::vector<bool> restricts;
  for (const JsonFields& json : sections_["topic_permissions"]) {
    restricts.push_back(has_user(shown_field(json, "user")) &&
                        (!json.has("vhost") || find_vhost(shown_field(json, "vhost")) != nullptr));
  }
  const std::size_t first = items.size();
  each("topic_permissions", "topic permission", [this](const Entry& entry) {
    put(entry.item, &config::Catalog::topic_permissions, read_topic_permission(entry.value));
  });
  for (std::size_t i = 0; i < restricts.size(); ++i) {
    const Item& item = items[first + i];
    if (!restricts[i] || item.outcome != Outcome::kRefused) continue;
    throw std::invalid_argument(
        fmt::format("{}: {}. Nothing was imported, because without this topic permission the user "
                    "could do more than the file allows.",
                    item.object, item.remark));
  }
}

void Import::add_policy(const Entry& entry) {
  const bool of_operator = entry.section == "operator_policies";
  const auto kind = of_operator ? &config::Catalog::operator_policies : &config::Catalog::policies;
  config::PolicyDefinition wanted = read_policy(entry.value, of_operator);
  const std::string given = with_long_integers(wanted.definition);
  wanted.definition = known_or_new(catalog_.*kind, config::catalog_key(wanted)).definition;
  assign_table(wanted.definition, given);
  put(entry.item, kind, wanted);
}

void Import::add_parameter(const Entry& entry) {
  using config::ParameterDefinition;
  if (entry.section == "operator_policies") return add_policy(entry);
  const bool is_global = entry.section == "global_parameters";
  const std::string in = is_global ? "" : vhost_ ? *vhost_ : entry.json.name("vhost");
  if (entry.section == RabbitmqItems::kVhostLimits) {
    const YamlNode* limits = config::value_of(entry.value.node(), "limits");
    if (limits == nullptr) throw std::invalid_argument("key 'value' is missing");
    config::VhostDefinition wanted = *find_vhost(in);
    replace_limits(limits, read_vhost_limits({no_file(), *limits, "value"}), &wanted.limits);
    return put(entry.item, &config::Catalog::vhosts, wanted);
  }
  const config::CatalogKey key{in,
                               is_global ? ParameterDefinition::kGlobal
                                         : config::find_link_section(entry.section)->component,
                               entry.json.name("name")};
  if (key[2].empty()) throw std::invalid_argument("its name is empty");
  put(entry.item, &config::Catalog::parameters, context_.read_parameter(catalog_, key, entry.json));
}

config::Catalog Import::add_to(const config::Catalog& catalog) {
  catalog_ = catalog;
  each("vhosts", "vhost", std::bind_front(&Import::add_vhost, this));
  const bool has_users = !sections_["users"].empty();
  each("users", "user", std::bind_front(&Import::add_user, this));
  if (has_users && has_administrator_with_password(catalog) &&
      !has_administrator_with_password(catalog_)) {
    throw std::invalid_argument(
        "Nothing was imported, because no administrator would have a password afterwards. An "
        "empty password_hash removes a user's password. To keep the present passwords, delete "
        "the password_hash keys from the file.");
  }
  each("permissions", "permission", std::bind_front(&Import::add_permission, this));
  each_difference(
      catalog.vhosts, catalog_.vhosts,
      [this](const config::CatalogKey& key, const auto* old, const auto*) {
        const std::string& user = context_.user;
        if (old == nullptr && has_user(user) && !catalog_.permissions.contains({key[0], user}))
          catalog_.permissions.put({user, key[0], ".*", ".*", ".*"});
      });
  add_topic_permissions();
  each("policies", "policy", std::bind_front(&Import::add_policy, this));
  each("operator_policies", "operator policy", std::bind_front(&Import::add_policy, this));
  each("global_parameters", "global parameter", std::bind_front(&Import::add_parameter, this));
  each("parameters", "parameter", std::bind_front(&Import::add_parameter, this));
  for (const config::LinkSection& section : config::kLinkSections)
    each(section.key, section.noun, std::bind_front(&Import::add_parameter, this));
  return catalog_;
}

void Import::plan_queue(const Entry& entry) {
  config::QueueDefinition given = read_queue(entry.value);
  given.arguments = with_long_integers(given.arguments);
  // The auto-delete queues of RabbitMQ 3 end with their connection, and belong to no stored
  // session.
  const auto session =
      given.auto_delete ? std::nullopt : config::mqtt_session_queue_for(given.name);
  if (session) given.name = *session;
  const auto [known, is_new] = there_.queues.try_emplace({given.vhost, given.name}, given);
  if (is_new) {
    auto& wanted = entry.item.request.emplace<QueueDeclaration>();
    wanted.vhost = given.vhost;
    wanted.name = given.name;
    wanted.durable = given.durable;
    wanted.auto_delete = given.auto_delete;
    wanted.arguments = given.arguments;
    return;
  }
  entry.item.outcome = Outcome::kSame;
  // The client sets the expiry of its session, and RabbitMQ's two queues may differ in type.
  if (session && known->second.durable) return;
  const config::QueueDefinition& here = known->second;
  const protocol::FieldTable current(here.arguments);
  // A declaration without a type, in a vhost with a default type, accepts the type that is there.
  if (const auto type = current.find("x-queue-type");
      type &&
      (context_.has_default_queue_type || !find_vhost(given.vhost)->default_queue_type.empty())) {
    given.arguments = config::with_default_type(given.arguments, type->string().value_or(""),
                                                given.durable, false, given.auto_delete);
  }
  if (config::compare_queue_arguments({given.vhost, given.name}, current,
                                      protocol::FieldTable(given.arguments))) {
    note_difference(entry.item, "arguments", table_as_json(here.arguments),
                    table_as_json(given.arguments));
  }
  note_difference(entry.item, "auto_delete", here.auto_delete, given.auto_delete);
  note_difference(entry.item, "durable", here.durable, given.durable);
}

void Import::plan_exchange(const Entry& entry) {
  config::ExchangeDefinition given = read_exchange(entry.value);
  given.arguments = with_long_integers(given.arguments);
  const auto [known, is_new] = there_.exchanges.try_emplace({given.vhost, given.name}, given);
  if (is_new) {
    auto& wanted = entry.item.request.emplace<ExchangeDeclaration>();
    wanted.vhost = given.vhost;
    wanted.name = given.name;
    wanted.type = given.type;
    wanted.durable = given.durable;
    wanted.auto_delete = given.auto_delete;
    wanted.internal = given.internal;
    wanted.arguments = given.arguments;
    return;
  }
  const config::ExchangeDefinition& here = known->second;
  entry.item.outcome = Outcome::kSame;
  note_difference(entry.item, "arguments", table_as_json(here.arguments),
                  table_as_json(given.arguments));
  note_difference(entry.item, "internal", here.internal, given.internal);
  note_difference(entry.item, "auto_delete", here.auto_delete, given.auto_delete);
  note_difference(entry.item, "durable", here.durable, given.durable);
  note_difference(entry.item, "type", here.type, given.type);
}

// For a client before MQTT 5, only the name of RabbitMQ's queue tells the QoS of a subscription.
void Import::redirect_to_mqtt_session(config::BindingDefinition& binding) const {
  const auto session = config::mqtt_session_queue_for(binding.destination);
  if (binding.destination_kind != config::DestinationKind::kQueue || !session ||
      *session == binding.destination || !there_.queues.contains({binding.vhost, *session}))
    return;
  const auto named = there_.queues.find({binding.vhost, binding.destination});
  if (named != there_.queues.end() && named->second.auto_delete) return;
  binding.destination = *session;
  if (protocol::FieldTable(binding.arguments).find(exchange::kMqttOptionsArgument)) return;
  const std::string options = protocol::FieldTableBuilder().int32("qos", 0).take();
  binding.arguments += protocol::FieldTableBuilder()
                           .string(exchange::kRabbitMqKeyArgument, binding.routing_key)
                           .table(exchange::kMqttOptionsArgument, options)
                           .take();
}

void Import::plan_bindings() {
  std::set<std::string> known;
  each("bindings", "binding", [&](const Entry& entry) {
    config::BindingDefinition given = read_binding(entry.value);
    redirect_to_mqtt_session(given);
    if (given.source == config::kEventExchange &&
        find_exchange(given.vhost, given.source) == nullptr) {
      entry.item.outcome = Outcome::kConflict;
      return add_remark(entry.item,
                        "it is left out, because the event exchange is not enabled in this vhost");
    }
    BindingChange change;
    change.vhost = given.vhost;
    change.by_management = true;
    change.binding = {given.source, given.destination,
                      given.destination_kind == config::DestinationKind::kExchange,
                      given.routing_key,
                      exchange::sort_arguments(with_long_integers(given.arguments))};
    if (known.insert(binding_as_json(change.vhost, change.binding)).second) {
      entry.item.request = std::move(change);
    } else {
      entry.item.outcome = Outcome::kSame;
    }
  });
}

void Import::note_existing(const std::vector<ListedBinding>& bindings) {
  if (bindings.empty()) return;
  std::set<std::string> known;
  for (const ListedBinding& listed : bindings) known.insert(binding_as_json(listed.vhost, listed));
  for (Item& item : items) {
    const auto* change = std::get_if<BindingChange>(&item.request);
    if (change == nullptr || !known.contains(binding_as_json(change->vhost, change->binding)))
      continue;
    item.outcome = Outcome::kSame;
    item.request = std::monostate();
  }
}

std::vector<ObjectName> Import::object_names() const {
  std::set<ObjectName> names;
  for (const char* section : {"queues", "exchanges", "bindings"}) {
    for (const JsonFields& json : sections_.at(section)) {
      const std::string vhost = vhost_ ? *vhost_ : shown_field(json, "vhost");
      for (const auto& [key, value] : json.all()) {
        if (same_spelling(key, "name") || same_spelling(key, "source") ||
            same_spelling(key, "destination")) {
          const std::string name = value_as_name(value);
          names.insert({vhost, name});
          if (const auto session = config::mqtt_session_queue_for(name))
            names.insert({vhost, *session});
        }
      }
    }
  }
  return {names.begin(), names.end()};
}

void Import::plan(Objects there) {
  there_ = std::move(there);
  // If an MQTT session has both of RabbitMQ's queues, it gets the arguments of the one for QoS 1.
  std::vector<JsonFields>& queues = sections_.at("queues");
  std::stable_partition(queues.begin(), queues.end(), [](const JsonFields& json) {
    const std::string name = shown_field(json, "name");
    return config::mqtt_session_queue_for(name).value_or(name) == name;
  });
  // Queues come first, or a router would declare its control queue in its own way.
  each("queues", "queue", std::bind_front(&Import::plan_queue, this));
  each("exchanges", "exchange", std::bind_front(&Import::plan_exchange, this));
  plan_bindings();
}

const config::VhostDefinition* Import::find_vhost(const std::string& name) const {
  return catalog_.vhosts.get({name});
}

bool Import::has_user(const std::string& name) const {
  return catalog_.users.contains({name});
}

bool Import::has_queue(const std::string& vhost, const std::string& name) const {
  return there_.queues.contains({vhost, name}) ||
         there_.queues.contains({vhost, config::mqtt_session_queue_for(name).value_or(name)});
}

const config::ExchangeDefinition* Import::find_exchange(const std::string& vhost,
                                                        const std::string& name) const {
  const auto at = there_.exchanges.find({vhost, name});
  return at == there_.exchanges.end() ? nullptr : &at->second;
}

}  // namespace leveret::server
