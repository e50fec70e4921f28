#include "config/yaml/definition_reader.h"

#include <algorithm>
#include <array>
#include <stdexcept>
#include <string_view>
#include <utility>

#include "config/model/arguments.h"
#include "config/model/exchange_rules.h"
#include "config/model/federation_settings.h"
#include "config/model/policy.h"
#include "config/model/redelivery_keys.h"
#include "config/model/router_binding.h"
#include "config/model/setting_table.h"
#include "config/model/vhost_limits.h"
#include "config/yaml/config_check.h"
#include "config/yaml/yaml_rows.h"
#include "config/yaml/yaml_scalar.h"
#include "config/yaml/yaml_users.h"

namespace leveret::config {
namespace yaml_keys {

constexpr YamlKey kVhostKeys[] = {
    {"name", kText},
    key<&VhostDefinition::description, &YamlValue::text>("description"),
    key<&VhostDefinition::tags, &YamlValue::names>("tags", kText | kList),
    {"limits", 0, &kVhostLimits},
    {"default_queue_type", 0, nullptr, kQueueTypes},
    flag<&VhostDefinition::protected_from_deletion>("protected_from_deletion"),
    flag<&VhostDefinition::tracing>("tracing"),
};
constinit const YamlMapping kVhost{"vhosts", kVhostKeys};

constexpr YamlKey kPermissionKeys[] = {
    {"user", kText | kRequired},
    {"vhost", kText},
    key<&PermissionDefinition::configure, &YamlValue::pattern>("configure", kText | kRequired),
    key<&PermissionDefinition::write, &YamlValue::pattern>("write", kText | kRequired),
    key<&PermissionDefinition::read, &YamlValue::pattern>("read", kText | kRequired),
};
constinit const YamlMapping kPermission{"permissions", kPermissionKeys};

constexpr YamlKey kTopicPermissionKeys[] = {
    {"user", kText | kRequired},
    {"vhost", kText},
    key<&TopicPermissionDefinition::exchange, &YamlValue::name>("exchange", kText | kRequired),
    key<&TopicPermissionDefinition::write, &YamlValue::pattern>("write", kText | kRequired),
    key<&TopicPermissionDefinition::read, &YamlValue::pattern>("read", kText | kRequired),
};
constinit const YamlMapping kTopicPermission{"topic_permissions", kTopicPermissionKeys};

constexpr YamlKey kPolicyKeys[] = {
    {"name", kText},
    {"vhost", kText},
    key<&PolicyDefinition::pattern, &YamlValue::pattern>("pattern", kText | kRequired),
    choice<&PolicyDefinition::apply_to>("apply-to", kApplyToNames),
    count<&PolicyDefinition::priority>("priority", INT32_MIN, INT32_MAX),
    flag<&PolicyDefinition::merge>("merge"),
    {"definition", kPolicyDefinition | kRequired},
};
constinit const YamlMapping kPolicy{"policies and operator_policies", kPolicyKeys};

constexpr YamlKey kExchangeKeys[] = {
    {"name", kText},
    {"vhost", kText},
    {"type", 0, nullptr, kExchangeTypes},
    flag<&ExchangeDefinition::durable>("durable"),
    flag<&ExchangeDefinition::auto_delete>("auto_delete"),
    flag<&ExchangeDefinition::internal>("internal"),
    key<&ExchangeDefinition::arguments, &YamlValue::table>("arguments", kExchangeArguments),
};
constinit const YamlMapping kExchange{"exchanges", kExchangeKeys};

constexpr YamlKey kQueueKeys[] = {
    {"name", kText},
    {"vhost", kText},
    flag<&QueueDefinition::durable>("durable"),
    flag<&QueueDefinition::auto_delete>("auto_delete"),
    key<&QueueDefinition::arguments, &YamlValue::table>("arguments", kQueueArguments),
};
constinit const YamlMapping kQueue{"queues", kQueueKeys};

constexpr YamlKey kBindingKeys[] = {
    key<&BindingDefinition::source, &YamlValue::name>("source", kText | kRequired),
    {"vhost", kText},
    key<&BindingDefinition::destination, &YamlValue::name>("destination", kText | kRequired),
    {"destination_type", 0, nullptr, kDestinationTypes},
    key<&BindingDefinition::routing_key, &YamlValue::short_text>("routing_key"),
    key<&BindingDefinition::arguments, &YamlValue::table>("arguments", kAnyMapping),
};
constinit const YamlMapping kBinding{"bindings", kBindingKeys};

}  // namespace yaml_keys

namespace {

constexpr std::int64_t kLimitMax = 2147483647;
constexpr std::string_view kDelayedMessage = "x-delayed-message";

bool is_reserved(const std::string& name) {
  return name.starts_with("amq.");
}

bool is_exchange_type(std::string_view type) {
  return std::find(kExchangeTypes.begin(), kExchangeTypes.end(), type) != kExchangeTypes.end();
}

// The part of a reply text after "PRECONDITION_FAILED - ".
std::string explanation(const protocol::AmqpError& error) {
  if (!error.plain.empty()) return error.plain;
  const std::size_t dash = error.text.find(" - ");
  return dash == std::string::npos ? error.text : error.text.substr(dash + 3);
}

// Describes the valid arguments of an exchange. `error` is the text of the failed check.
const char* expected_arguments(std::string_view error) {
  if (error.find("x-recent-history-") != std::string_view::npos) return "how many it remembers";
  if (error.find("x-cache-") != std::string_view::npos) {
    return "x-cache-size: VALUES, and optionally x-cache-ttl: MILLISECONDS";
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

// The name of a new exchange or queue.
std::string new_name(const YamlFields& fields, const char* kind) {
  const YamlValue value = fields.require("name");
  std::string name = value.name();
  if (is_reserved(name)) {
    value.fail(std::string(kind) + " name '" + name +
               "' contains reserved prefix 'amq.*'; expected another name");
  }
  return name;
}

void check_delayed(const YamlFields& fields, const ExchangeDefinition& exchange) {
  const auto type = protocol::FieldTable(exchange.arguments).get("x-delayed-type").string();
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

// `routes_as`: the type by which the source of the binding routes.
void check_binding_key(const YamlFields& fields, const BindingDefinition& binding,
                       std::string_view routes_as) {
  if (routes_as == "x-local-random") {
    if (!binding.routing_key.empty()) {
      fields.require("routing_key")
          .fail("is '" + binding.routing_key + "'; expected none, for an x-local-random exchange");
    }
    if (binding.destination_kind == DestinationKind::kExchange) {
      fields.require("destination_type")
          .fail("is exchange; expected queue, for an x-local-random exchange");
    }
  }
  if (routes_as == "x-router") {
    RouterBinding ignored;
    if (const auto error = read_router_binding(protocol::FieldTable(binding.arguments), &ignored)) {
      fields.require("arguments").fail(explanation(*error));
    }
  }
  if (routes_as == "x-mqtt-topic") {
    if (const auto error = check_mqtt_filter(binding.routing_key)) {
      fields.require("routing_key").fail(explanation(*error));
    }
  }
  if (routes_as != "x-consistent-hash") return;
  std::uint32_t weight = 0;
  if (const auto error = parse_binding_weight(binding.routing_key, &weight)) {
    fields.find("routing_key")
        .value_or(fields.value())
        .fail(explanation(*error) + "; expected a weight, 1 or more");
  }
}

}  // namespace

std::string DefinitionReader::vhost_of(const YamlFields& fields) const {
  const auto value = fields.find("vhost");
  std::string vhost = value ? value->name() : "/";
  if (find_vhost(vhost) != nullptr) return vhost;
  (value ? *value : fields.value())
      .fail("vhost '" + vhost + "' does not exist; expected one of vhosts");
}

std::string DefinitionReader::user_of(const YamlFields& fields) const {
  const YamlValue value = fields.require("user");
  std::string user = value.name();
  if (!has_user(user)) {
    value.fail("user '" + user + "' does not exist; expected one of users");
  }
  return user;
}

VhostDefinition DefinitionReader::read_vhost(const YamlValue& item) {
  const YamlFields fields(item, yaml_keys::kVhost);
  VhostDefinition vhost;
  vhost.name = fields.require("name").name();
  fields.read_into(&vhost);
  if (const auto value = fields.find("default_queue_type")) {
    vhost.default_queue_type = kQueueTypes[value->choice(kQueueTypes)];
  }
  if (const auto value = fields.find("limits")) vhost.limits = read_vhost_limits(*value);
  return vhost;
}

VhostLimits DefinitionReader::read_vhost_limits(const YamlValue& limits) {
  const YamlFields fields(limits, yaml_keys::kVhostLimits);
  VhostLimits result;
  for (const VhostLimitKey& key : kVhostLimitKeys) {
    const auto value = fields.find(key.yaml_key);
    if (!value || value->is_unlimited()) continue;
    if (!key.is_size) {
      result.*key.member = value->integer(-1, kLimitMax);
    } else if (parse_integer(value->text()) != -1) {
      result.*key.member = static_cast<std::int64_t>(value->size(0, INT64_MAX));
    }
  }
  result.publish = read_publish_limits(fields);
  return result;
}

PermissionDefinition DefinitionReader::read_permission(const YamlValue& item) const {
  const YamlFields fields(item, yaml_keys::kPermission);
  PermissionDefinition permission;
  permission.user = user_of(fields);
  permission.vhost = vhost_of(fields);
  fields.read_into(&permission);
  return permission;
}

TopicPermissionDefinition DefinitionReader::read_topic_permission(const YamlValue& item) const {
  const YamlFields fields(item, yaml_keys::kTopicPermission);
  TopicPermissionDefinition permission;
  permission.user = user_of(fields);
  permission.vhost = vhost_of(fields);
  fields.read_into(&permission);
  return permission;
}

PolicyDefinition DefinitionReader::read_policy(const YamlValue& item, bool of_operator) const {
  const YamlFields fields(item, yaml_keys::kPolicy);
  PolicyDefinition policy;
  policy.name = fields.require("name").name();
  policy.vhost = vhost_of(fields);
  fields.read_into(&policy);
  const YamlValue definition = fields.require("definition");
  for (const auto& [name, value] : definition.entries()) {
    const std::string entry = value.table_entry(name);
    const auto error = validate_policy_entries(protocol::FieldTable(entry), of_operator);
    const Setting* key = find_policy_key(name);
    // A tolerated entry stays, so that the policy matches the same queues as before.
    if (error &&
        !(key != nullptr && key->has(Setting::kKeyWasIgnored) && tolerates(value, error->plain)))
      ConfigCheck::attempt([&] { value.fail(error->plain + "; expected another key or value"); });
    policy.definition += entry;
  }
  if (policy.definition.empty()) definition.fail("no policy provided; expected keys and values");
  if (lacks_retry_min(protocol::FieldTable(policy.definition))) {
    const std::string problem = "delayed-retry-type needs delayed-retry-min in the same policy";
    if (!tolerates(definition, problem)) definition.fail(problem + "; expected milliseconds");
  }
  return policy;
}

ExchangeDefinition DefinitionReader::read_exchange(const YamlValue& item) const {
  const YamlFields fields(item, yaml_keys::kExchange);
  ExchangeDefinition exchange;
  exchange.name = new_name(fields, "exchange");
  exchange.vhost = vhost_of(fields);
  if (const auto type = fields.find("type")) {
    exchange.type = kExchangeTypes[type->choice(kExchangeTypes)];
  }
  fields.read_into(&exchange);
  std::optional<std::string> alternate;
  if (const auto error = parse_exchange_arguments(
          {exchange.vhost, exchange.name}, protocol::FieldTable(exchange.arguments), &alternate)) {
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
  if (const auto error = check_cache_durability(exchange.type, exchange.durable,
                                                protocol::FieldTable(exchange.arguments))) {
    fields.require("arguments").fail(explanation(*error) + "; expected durable: true");
  }
  return exchange;
}

QueueDefinition DefinitionReader::read_queue(const YamlValue& item) const {
  const YamlFields fields(item, yaml_keys::kQueue);
  QueueDefinition queue;
  queue.name = new_name(fields, "queue");
  queue.vhost = vhost_of(fields);
  fields.read_into(&queue);
  while (true) {
    const std::string arguments = with_default_type(
        queue.arguments, find_vhost(queue.vhost)->default_queue_type, queue.durable,
        /*exclusive=*/false, queue.auto_delete);
    QueueSettings ignored;
    const auto error = parse_queue_arguments({queue.vhost, queue.name},
                                             protocol::FieldTable(arguments), queue.durable,
                                             /*exclusive=*/false, queue.auto_delete, &ignored);
    if (!error) return queue;
    if (!drop_invalid_argument(fields, *error, &queue)) fail_argument(fields, *error);
  }
}

bool DefinitionReader::drop_invalid_argument(const YamlFields& fields,
                                             const protocol::AmqpError& error,
                                             QueueDefinition* queue) const {
  const auto arguments = fields.find("arguments");
  if (!arguments) return false;
  const std::string problem = explanation(error);
  std::string kept;
  bool dropped = false;
  for (const auto& [name, value] : arguments->entries()) {
    if (!protocol::FieldTable(queue->arguments).find(name)) continue;
    const Setting* rule = find_queue_argument(name);
    if (rule != nullptr && rule->has(Setting::kArgumentWasIgnored) &&
        problem.starts_with("invalid arg '" + name + "'") && tolerates(value, problem)) {
      dropped = true;
    } else {
      kept += value.table_entry(name);
    }
  }
  if (dropped) queue->arguments = std::move(kept);
  return dropped;
}

ParameterDefinition DefinitionReader::read_link_parameter(const YamlValue& item,
                                                          const LinkSection& section) const {
  const YamlFields fields(item, yaml_keys::kLink);
  const YamlValue value = fields.require("value");
  ParameterDefinition parameter{vhost_of(fields), section.component, fields.require("name").name(),
                                value.table_entry("value")};
  // An export names the user whose permissions limit the link. Without it there is no limit.
  if (const auto maker = fields.find("maker"))
    parameter.value += protocol::FieldTableBuilder().table("maker", maker->table()).bytes();
  try {
    validate_link_parameter(parameter);
  } catch (const std::invalid_argument& error) {
    value.fail(std::string(section.noun) + " '" + parameter.name + "': " + error.what());
  }
  return parameter;
}

BindingDefinition DefinitionReader::read_binding(const YamlValue& item) const {
  const YamlFields fields(item, yaml_keys::kBinding);
  BindingDefinition binding;
  fields.read_into(&binding);
  binding.vhost = vhost_of(fields);
  if (const auto kind = fields.find("destination_type")) {
    constexpr std::array kKinds = {DestinationKind::kQueue, DestinationKind::kExchange};
    binding.destination_kind = kKinds[kind->choice(yaml_keys::kDestinationTypes)];
  }
  check_binding(fields, binding);
  return binding;
}

void DefinitionReader::check_binding(const YamlFields& fields,
                                     const BindingDefinition& binding) const {
  const auto exchange_exists = [&](const std::string& name) {
    return is_predeclared_exchange(name) || find_exchange(binding.vhost, name) != nullptr;
  };
  // Whether the event exchange exists also depends on the enabled plugins, which are read later.
  const bool is_built_in =
      is_predeclared_exchange(binding.source) || binding.source == kEventExchange;
  if (!is_built_in && !exchange_exists(binding.source)) {
    fields.require("source").fail("no exchange '" + binding.source + "' in vhost '" +
                                  binding.vhost + "'; expected one of exchanges, or amq.*");
  }
  if (!is_built_in) {
    const ExchangeDefinition& source = *find_exchange(binding.vhost, binding.source);
    check_binding_key(fields, binding,
                      routing_type_name(source.type, protocol::FieldTable(source.arguments)));
  }
  if (binding.destination_kind == DestinationKind::kExchange) {
    if (exchange_exists(binding.destination)) return;
    fields.require("destination")
        .fail("no exchange '" + binding.destination + "' in vhost '" + binding.vhost +
              "'; expected one of exchanges, or amq.*");
  }
  if (has_queue(binding.vhost, binding.destination)) return;
  fields.require("destination")
      .fail("no queue '" + binding.destination + "' in vhost '" + binding.vhost +
            "'; expected one of queues");
}

}  // namespace leveret::config
