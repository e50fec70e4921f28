#include "config/yaml_definitions.h"

#include <algorithm>
#include <array>
#include <map>
#include <set>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "config/arguments.h"
#include "config/exchange_rules.h"
#include "config/policy.h"
#include "config/router_binding.h"
#include "config/shovel_settings.h"
#include "config/yaml_loader.h"
#include "config/yaml_users.h"

namespace leveret::config {

namespace {

constexpr std::int64_t kLimitMax = 2147483647;
constexpr const char* kDefaultVhost = "/";
constexpr std::string_view kDelayedMessage = "x-delayed-message";

// vhost and name.
using ObjectKey = std::pair<std::string, std::string>;

bool is_reserved(const std::string& name) {
  return name.starts_with("amq.");
}

bool is_predeclared_exchange(const std::string& name) {
  return std::any_of(kPredeclaredExchanges.begin(), kPredeclaredExchanges.end(),
                     [&name](const PredeclaredExchange& known) { return known.name == name; });
}

bool is_exchange_type(std::string_view type) {
  return std::find(kExchangeTypes.begin(), kExchangeTypes.end(), type) != kExchangeTypes.end();
}

ApplyTo read_apply_to(const YamlValue& value) {
  constexpr auto kNames = std::to_array<std::string_view>(
      {"all", "queues", "exchanges", "classic_queues", "quorum_queues", "streams"});
  constexpr std::array kTargets = {ApplyTo::kAll,          ApplyTo::kQueues,
                                   ApplyTo::kExchanges,    ApplyTo::kClassicQueues,
                                   ApplyTo::kQuorumQueues, ApplyTo::kStreams};
  return kTargets[value.choice(kNames)];
}

// The part of a reply text after "PRECONDITION_FAILED - ".
std::string explanation(const protocol::AmqpError& error) {
  const std::size_t dash = error.text.find(" - ");
  return dash == std::string::npos ? error.text : error.text.substr(dash + 3);
}

// What the arguments of an exchange should be, by the error that their check gave.
const char* expected_arguments(std::string_view error) {
  if (error.find("x-recent-history-") != std::string_view::npos) return "how many it remembers";
  if (error.find("x-cache-") != std::string_view::npos) {
    return "x-cache-size: VALUES, and for an end x-cache-ttl: MILLISECONDS";
  }
  return "hash-header: HEADER, or hash-property: correlation_id, message_id or timestamp";
}

// Fails at the argument that the error names. The errors that name none are about the properties of
// a quorum queue.
[[noreturn]] void fail_argument(const YamlFields& owner, const protocol::AmqpError& error) {
  if (const auto arguments = owner.find("arguments")) {
    for (const auto& [name, value] : arguments->entries()) {
      if (error.text.find("arg '" + name + "'") == std::string::npos) continue;
      value.fail(explanation(error) + "; expected a valid argument");
    }
  }
  owner.value().fail(explanation(error) + "; expected a durable queue without auto_delete");
}

// Reads the sections in the order in which later ones refer to earlier ones.
class DefinitionsReader {
 public:
  DefinitionsReader(const YamlFields& top, std::vector<std::string>* notices)
      : top_(top), notices_(notices) {}

  Definitions read() {
    read_vhosts();
    read_users();
    read_permissions();
    read_topic_permissions();
    read_policies("policies", /*operators=*/false, &out_.policies);
    read_policies("operator_policies", /*operators=*/true, &out_.operator_policies);
    read_exchanges();
    read_queues();
    read_bindings();
    read_shovels();
    return std::move(out_);
  }

 private:
  template <typename Read>
  void each_item(std::string_view section, Read read_item) {
    const auto value = top_.find(section);
    if (!value) return;
    for (const YamlValue& item : value->items()) {
      try {
        read_item(item);
      } catch (const ConfigError& error) {
        if (!item.node().foreign) throw;
        notices_->push_back(std::string(error.what()) + "; it is left out");
      }
    }
  }

  std::string vhost_of(const YamlFields& fields) const {
    const auto value = fields.find("vhost");
    std::string vhost = value ? value->name() : kDefaultVhost;
    if (vhosts_.contains(vhost)) return vhost;
    (value ? *value : fields.value())
        .fail("vhost '" + vhost + "' does not exist; expected one of vhosts");
  }

  std::string_view default_queue_type(std::string_view name) const {
    for (const VhostDefinition& vhost : out_.vhosts) {
      if (vhost.name == name) return vhost.default_queue_type;
    }
    return {};
  }

  std::string user_of(const YamlFields& fields) const {
    const YamlValue value = fields.require("user");
    std::string user = value.name();
    if (!users_.contains(user)) {
      value.fail("user '" + user + "' does not exist; expected one of users");
    }
    return user;
  }

  // The name of a new exchange or queue.
  static std::string new_name(const YamlFields& fields, const char* kind) {
    const YamlValue value = fields.require("name");
    std::string name = value.name();
    if (is_reserved(name)) {
      value.fail(std::string(kind) + " name '" + name +
                 "' contains reserved prefix 'amq.*'; expected another name");
    }
    return name;
  }

  [[noreturn]] static void fail_duplicate(const YamlValue& item, const std::string& what) {
    item.fail(what + " is there twice; expected it once");
  }

  void read_vhosts();
  void read_users();
  void read_permissions();
  void read_topic_permissions();
  void read_policies(std::string_view key, bool operators, std::vector<PolicyDefinition>* out);
  static void check_delayed(const YamlFields& fields, const ExchangeDefinition& exchange);
  void read_exchanges();
  void read_queues();
  void read_bindings();
  void read_shovels();
  void check_binding(const YamlFields& fields, const BindingDefinition& binding) const;
  void check_binding_key(const YamlFields& fields, const BindingDefinition& binding) const;

  const YamlFields& top_;
  std::vector<std::string>* const notices_;
  Definitions out_;
  std::set<std::string> vhosts_;
  std::set<std::string> users_;
  // With the types by which they route.
  std::map<ObjectKey, std::string> exchanges_;
  std::set<ObjectKey> queues_;
};

void DefinitionsReader::read_vhosts() {
  each_item("vhosts", [&](const YamlValue& item) {
    const YamlFields fields(item, {"name", "description", "tags", "limits", "default_queue_type"});
    VhostDefinition vhost;
    vhost.name = fields.require("name").name();
    if (const auto description = fields.find("description")) {
      vhost.description = description->text();
    }
    if (const auto tags = fields.find("tags")) vhost.tags = tags->names();
    if (const auto value = fields.find("default_queue_type")) {
      vhost.default_queue_type = kQueueTypes[value->choice(kQueueTypes)];
    }
    if (const auto value = fields.find("limits")) {
      const YamlFields limits(
          *value, {"max_connections", "max_queues", "max_publish_rate", "max_publish_bytes_rate"});
      vhost.limits.max_connections = limits.limit_or("max_connections", -1, -1, kLimitMax);
      vhost.limits.max_queues = limits.limit_or("max_queues", -1, -1, kLimitMax);
      vhost.limits.publish = read_publish_limits(limits);
    }
    if (!vhosts_.insert(vhost.name).second) fail_duplicate(item, "vhost '" + vhost.name + "'");
    out_.vhosts.push_back(std::move(vhost));
  });
  if (top_.find("vhosts")) return;
  VhostDefinition vhost;
  vhost.name = kDefaultVhost;
  vhost.description = "Default virtual host";
  vhost.built_in = true;
  vhosts_.insert(vhost.name);
  out_.vhosts.push_back(std::move(vhost));
}

void DefinitionsReader::read_users() {
  each_item("users", [&](const YamlValue& item) {
    UserDefinition user = read_user(item);
    if (!users_.insert(user.name).second) fail_duplicate(item, "user '" + user.name + "'");
    out_.users.push_back(std::move(user));
  });
  if (top_.find("users")) return;
  out_.users.push_back(default_user());
  users_.insert(out_.users.back().name);
}

void DefinitionsReader::read_permissions() {
  std::set<ObjectKey> seen;
  each_item("permissions", [&](const YamlValue& item) {
    const YamlFields fields(item, {"user", "vhost", "configure", "write", "read"});
    PermissionDefinition permission;
    permission.user = user_of(fields);
    permission.vhost = vhost_of(fields);
    permission.configure = fields.require("configure").pattern();
    permission.write = fields.require("write").pattern();
    permission.read = fields.require("read").pattern();
    if (!seen.emplace(permission.user, permission.vhost).second) {
      fail_duplicate(item, "the permission of user '" + permission.user + "' in vhost '" +
                               permission.vhost + "'");
    }
    out_.permissions.push_back(std::move(permission));
  });
  if (top_.find("users")) return;
  // The default user may do everything, unless the file says otherwise for a vhost.
  for (const VhostDefinition& vhost : out_.vhosts) {
    if (seen.contains({kDefaultUserName, vhost.name})) continue;
    out_.permissions.push_back({kDefaultUserName, vhost.name, ".*", ".*", ".*", true});
  }
}

void DefinitionsReader::read_topic_permissions() {
  std::set<std::tuple<std::string, std::string, std::string>> seen;
  each_item("topic_permissions", [&](const YamlValue& item) {
    const YamlFields fields(item, {"user", "vhost", "exchange", "write", "read"});
    TopicPermissionDefinition permission;
    permission.user = user_of(fields);
    permission.vhost = vhost_of(fields);
    permission.exchange = fields.require("exchange").name();
    permission.write = fields.require("write").pattern();
    permission.read = fields.require("read").pattern();
    if (!seen.emplace(permission.user, permission.vhost, permission.exchange).second) {
      fail_duplicate(item, "the topic permission of user '" + permission.user + "' for exchange '" +
                               permission.exchange + "' in vhost '" + permission.vhost + "'");
    }
    out_.topic_permissions.push_back(std::move(permission));
  });
}

void DefinitionsReader::read_policies(std::string_view key, bool operators,
                                      std::vector<PolicyDefinition>* out) {
  std::set<ObjectKey> seen;
  each_item(key, [&](const YamlValue& item) {
    const YamlFields fields(
        item, {"name", "vhost", "pattern", "apply-to", "priority", "merge", "definition"});
    PolicyDefinition policy;
    policy.name = fields.require("name").name();
    policy.vhost = vhost_of(fields);
    policy.pattern = fields.require("pattern").pattern();
    if (const auto value = fields.find("apply-to")) policy.apply_to = read_apply_to(*value);
    policy.priority =
        static_cast<std::int32_t>(fields.integer_or("priority", 0, -kLimitMax - 1, kLimitMax));
    policy.merge = fields.boolean_or("merge", policy.merge);
    const YamlValue definition = fields.require("definition");
    for (const auto& [name, value] : definition.entries()) {
      const std::string entry = value.table_entry(name);
      const auto error = validate_policy_definition(protocol::FieldTable(entry), operators);
      if (error) value.fail(*error + "; expected another key or value");
      policy.definition += entry;
    }
    if (policy.definition.empty()) definition.fail("no policy provided; expected keys and values");
    if (!seen.emplace(policy.vhost, policy.name).second) {
      fail_duplicate(item, "policy '" + policy.name + "' in vhost '" + policy.vhost + "'");
    }
    out->push_back(std::move(policy));
  });
}

void DefinitionsReader::read_exchanges() {
  each_item("exchanges", [&](const YamlValue& item) {
    const YamlFields fields(
        item, {"name", "vhost", "type", "durable", "auto_delete", "internal", "arguments"});
    ExchangeDefinition exchange;
    exchange.name = new_name(fields, "exchange");
    exchange.vhost = vhost_of(fields);
    if (const auto type = fields.find("type")) {
      exchange.type = kExchangeTypes[type->choice(kExchangeTypes)];
    }
    exchange.durable = fields.boolean_or("durable", exchange.durable);
    exchange.auto_delete = fields.boolean_or("auto_delete", exchange.auto_delete);
    exchange.internal = fields.boolean_or("internal", exchange.internal);
    exchange.arguments = fields.table_or_empty("arguments");
    std::optional<std::string> alternate;
    if (const auto error =
            parse_exchange_arguments({exchange.vhost, exchange.name},
                                     protocol::FieldTable(exchange.arguments), &alternate)) {
      fail_argument(fields, *error);
    }
    if (exchange.type == kDelayedMessage) check_delayed(fields, exchange);
    const std::string_view routes_as =
        routing_type_name(exchange.type, protocol::FieldTable(exchange.arguments));
    if (const auto error = check_type_arguments({exchange.vhost, exchange.name}, exchange.type,
                                                protocol::FieldTable(exchange.arguments))) {
      const YamlValue arguments = fields.require("arguments");
      if (routes_as == "x-router") arguments.fail(explanation(*error));
      arguments.fail(explanation(*error) + "; expected " + expected_arguments(error->text));
    }
    if (!exchanges_.emplace(ObjectKey{exchange.vhost, exchange.name}, routes_as).second) {
      fail_duplicate(item, "exchange '" + exchange.name + "' in vhost '" + exchange.vhost + "'");
    }
    out_.exchanges.push_back(std::move(exchange));
  });
}

void DefinitionsReader::check_delayed(const YamlFields& fields,
                                      const ExchangeDefinition& exchange) {
  const auto value = protocol::FieldTable(exchange.arguments).find("x-delayed-type");
  const auto type = value ? value->string() : std::nullopt;
  if (type && *type != kDelayedMessage && is_exchange_type(*type)) return;
  const std::string problem =
      "x-delayed-message needs the argument x-delayed-type; expected a type "
      "of exchange, such as direct";
  if (const auto arguments = fields.find("arguments")) {
    for (const auto& [name, at] : arguments->entries()) {
      if (name == "x-delayed-type") at.fail(problem);
    }
  }
  fields.value().fail(problem);
}

void DefinitionsReader::read_queues() {
  each_item("queues", [&](const YamlValue& item) {
    const YamlFields fields(item, {"name", "vhost", "durable", "auto_delete", "arguments"});
    QueueDefinition queue;
    queue.name = new_name(fields, "queue");
    queue.vhost = vhost_of(fields);
    queue.durable = fields.boolean_or("durable", queue.durable);
    queue.auto_delete = fields.boolean_or("auto_delete", queue.auto_delete);
    queue.arguments = fields.table_or_empty("arguments");
    const std::string arguments =
        with_default_type(queue.arguments, default_queue_type(queue.vhost), queue.durable,
                          /*exclusive=*/false, queue.auto_delete);
    QueueSettings ignored;
    if (const auto error = parse_queue_arguments(
            {queue.vhost, queue.name}, protocol::FieldTable(arguments), queue.durable,
            /*exclusive=*/false, queue.auto_delete, &ignored)) {
      fail_argument(fields, *error);
    }
    if (!queues_.emplace(queue.vhost, queue.name).second) {
      fail_duplicate(item, "queue '" + queue.name + "' in vhost '" + queue.vhost + "'");
    }
    out_.queues.push_back(std::move(queue));
  });
}

void DefinitionsReader::read_shovels() {
  std::set<ObjectKey> seen;
  each_item("shovels", [&](const YamlValue& item) {
    const YamlFields fields(item, {"name", "vhost", "value"});
    const YamlValue value = fields.require("value");
    ParameterDefinition shovel{vhost_of(fields), ParameterDefinition::kShovel,
                               fields.require("name").name(), value.table_entry("value")};
    try {
      read_shovel(shovel);
    } catch (const std::invalid_argument& error) {
      value.fail("shovel '" + shovel.name + "': " + error.what());
    }
    if (!seen.emplace(shovel.vhost, shovel.name).second)
      fail_duplicate(item, "shovel '" + shovel.name + "'");
    out_.parameters.push_back(std::move(shovel));
  });
}

void DefinitionsReader::read_bindings() {
  std::set<
      std::tuple<std::string, std::string, std::string, DestinationKind, std::string, std::string>>
      seen;
  each_item("bindings", [&](const YamlValue& item) {
    const YamlFields fields(
        item, {"source", "vhost", "destination", "destination_type", "routing_key", "arguments"});
    BindingDefinition binding;
    binding.source = fields.require("source").name();
    binding.vhost = vhost_of(fields);
    binding.destination = fields.require("destination").name();
    if (const auto kind = fields.find("destination_type")) {
      constexpr auto kNames = std::to_array<std::string_view>({"queue", "exchange"});
      constexpr std::array kKinds = {DestinationKind::kQueue, DestinationKind::kExchange};
      binding.destination_kind = kKinds[kind->choice(kNames)];
    }
    if (const auto key = fields.find("routing_key")) binding.routing_key = key->short_text();
    binding.arguments = fields.table_or_empty("arguments");
    check_binding(fields, binding);
    if (!seen.emplace(binding.vhost, binding.source, binding.destination, binding.destination_kind,
                      binding.routing_key, binding.arguments)
             .second) {
      fail_duplicate(item, "the binding of '" + binding.destination + "' to '" + binding.source +
                               "' with key '" + binding.routing_key + "'");
    }
    out_.bindings.push_back(std::move(binding));
  });
}

void DefinitionsReader::check_binding_key(const YamlFields& fields,
                                          const BindingDefinition& binding) const {
  const auto source = exchanges_.find({binding.vhost, binding.source});
  if (source == exchanges_.end()) return;
  if (source->second == "x-local-random") {
    if (!binding.routing_key.empty()) {
      fields.require("routing_key")
          .fail("is '" + binding.routing_key + "'; expected none, for an x-local-random exchange");
    }
    if (binding.destination_kind == DestinationKind::kExchange) {
      fields.require("destination_type")
          .fail("is exchange; expected queue, for an x-local-random exchange");
    }
  }
  if (source->second == "x-router") {
    RouterBinding ignored;
    if (const auto error = read_router_binding(protocol::FieldTable(binding.arguments), &ignored)) {
      fields.require("arguments").fail(explanation(*error));
    }
  }
  if (source->second == "x-mqtt-topic") {
    if (const auto error = check_mqtt_filter(binding.routing_key)) {
      fields.require("routing_key").fail(explanation(*error));
    }
  }
  if (source->second != "x-consistent-hash") return;
  std::uint32_t weight = 0;
  if (const auto error = parse_binding_weight(binding.routing_key, &weight)) {
    fields.find("routing_key")
        .value_or(fields.value())
        .fail(explanation(*error) + "; expected a weight, 1 or more");
  }
}

void DefinitionsReader::check_binding(const YamlFields& fields,
                                      const BindingDefinition& binding) const {
  const auto exchange_exists = [&](const std::string& name) {
    return is_predeclared_exchange(name) || exchanges_.contains({binding.vhost, name});
  };
  if (!exchange_exists(binding.source)) {
    fields.require("source").fail("no exchange '" + binding.source + "' in vhost '" +
                                  binding.vhost + "'; expected one of exchanges, or amq.*");
  }
  check_binding_key(fields, binding);
  if (binding.destination_kind == DestinationKind::kExchange) {
    if (exchange_exists(binding.destination)) return;
    fields.require("destination")
        .fail("no exchange '" + binding.destination + "' in vhost '" + binding.vhost +
              "'; expected one of exchanges, or amq.*");
  }
  if (queues_.contains({binding.vhost, binding.destination})) return;
  fields.require("destination")
      .fail("no queue '" + binding.destination + "' in vhost '" + binding.vhost +
            "'; expected one of queues");
}

}  // namespace

Definitions read_definitions(const YamlFields& top, std::vector<std::string>* notices) {
  return DefinitionsReader(top, notices).read();
}

}  // namespace leveret::config
