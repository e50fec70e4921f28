#include "server/management/api/definitions/shapes.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <map>

#include "config/model/federation_settings.h"
#include "config/model/link_passwords.h"
#include "config/model/password.h"
#include "config/model/pattern.h"
#include "config/model/policy.h"
#include "config/model/vhost_limits.h"
#include "config/rabbitmq/rabbitmq_definitions.h"
#include "protocol/base/base64.h"
#include "protocol/base/words.h"
#include "server/links/shovels/shovels.h"
#include "server/links/transfer/maker.h"

namespace leveret::server {
namespace {

using config::kApplyToNames;
using protocol::FieldTable;
using NamedLimits = std::map<std::string_view, std::int64_t*>;

[[noreturn]] void validation_failed(const std::string& why) {
  throw std::invalid_argument("Validation failed\n\n" + why + "\n");
}

NamedLimits named_limits(config::VhostLimits& limits) {
  NamedLimits named;
  for (const config::VhostLimitKey& key : config::kVhostLimitKeys)
    named.emplace(key.api_name, &(limits.*key.member));
  return named;
}

NamedLimits named_limits(config::UserLimits& limits) {
  return {{"max-connections", &limits.max_connections}, {"max-channels", &limits.max_channels}};
}

std::string table_of_limits(const NamedLimits& limits) {
  protocol::FieldTableBuilder table;
  for (const auto& [name, value] : limits) {
    if (*value != -1) table.int64(name, std::max<std::int64_t>(*value, -1));
  }
  return table.take();
}

void set_named_limit(const NamedLimits& limits, std::string_view name,
                     const std::optional<protocol::FieldValue>& value) {
  if (!limits.contains(name)) {
    std::string others;
    for (auto it = limits.begin(); std::next(it) != limits.end(); ++it)
      others.append(others.empty() ? "" : ", ").append(it->first);
    validation_failed(fmt::format("'{}' is not a known limit; expected {} or {}", name, others,
                                  limits.rbegin()->first));
  }
  if (value && !value->integer())
    validation_failed(
        fmt::format("{} should be a number, actually was {}", name, value->to_text()));
  *limits.at(name) = !value                  ? -1
                     : *value->integer() < 0 ? config::kSetUnlimited
                                             : *value->integer();
}

std::string read_pattern(const JsonFields& json, const std::string& key) {
  std::string error;
  if (!config::Pattern::compile(json.text(key), &error))
    validation_failed(key + " should be regular expression but is invalid: " + error);
  return json.text(key);
}

void require_both(const config::Catalog& catalog, const std::string& vhost,
                  const std::string& user) {
  if (catalog.vhosts.get({vhost}) == nullptr || catalog.users.get({user}) == nullptr)
    throw std::invalid_argument("vhost_or_user_not_found");
}

std::string policy_table(const config::PolicyDefinition& policy) {
  protocol::FieldTableBuilder table;
  table.string("pattern", policy.pattern)
      .string("apply-to", kApplyToNames[static_cast<std::size_t>(policy.apply_to)]);
  table.table("definition", policy.definition).int32("priority", policy.priority);
  if (policy.merge) table.boolean("merge", true);
  return table.take();
}

}  // namespace

std::string table_as_json(std::string_view table) {
  return to_json(FieldTable(exchange::sort_arguments(table)));
}

void assign_table(std::string& table, const std::string& given) {
  if (table_as_json(table) != table_as_json(given)) table = given;
}

void set_password(config::UserDefinition& user, const std::string& password,
                  std::string_view hashing) {
  if (config::verify_password(user, password)) return;
  user.hashing_algorithm = hashing;
  user.password_hash = config::hash_password(password, hashing);
}

std::string limits_table(config::VhostLimits limits) {
  return table_of_limits(named_limits(limits));
}

std::string limits_table(config::UserLimits limits) {
  return table_of_limits(named_limits(limits));
}

void set_limit(config::VhostLimits& limits, std::string_view name,
               const std::optional<protocol::FieldValue>& value) {
  set_named_limit(named_limits(limits), name, value);
}

void set_limit(config::UserLimits& limits, std::string_view name,
               const std::optional<protocol::FieldValue>& value) {
  set_named_limit(named_limits(limits), name, value);
}

void write_fields(JsonWriter& out, const config::VhostDefinition& vhost) {
  const auto about = [&] {
    out.field("description", vhost.description).field("tags", vhost.tags);
    if (!vhost.default_queue_type.empty())
      out.field("default_queue_type", vhost.default_queue_type);
    out.field("protected_from_deletion", vhost.protected_from_deletion);
  };
  out.field("name", vhost.name).object("metadata", about);
  if (vhost.tracing) out.field("tracing", true);
  about();
}

void write_fields(JsonWriter& out, const config::UserDefinition& user, bool with_password) {
  out.field("name", user.name);
  if (with_password) {
    out.field("password_hash", user.password_hash)
        .field("hashing_algorithm", user.hashing_algorithm);
  }
  out.field("tags", user.tags).field("limits", FieldTable(limits_table(user.limits)));
}

void write_fields(JsonWriter& out, const config::PermissionDefinition& permission) {
  out.field("user", permission.user).field("configure", permission.configure);
  out.field("write", permission.write).field("read", permission.read);
}

void write_fields(JsonWriter& out, const config::TopicPermissionDefinition& permission) {
  out.field("user", permission.user).field("exchange", permission.exchange);
  out.field("write", permission.write).field("read", permission.read);
}

void write_fields(JsonWriter& out, const config::PolicyDefinition& policy) {
  out.field("name", policy.name);
  const std::string table = policy_table(policy);
  for (const auto& [key, value] : FieldTable(table)) out.field(key, value);
}

void write_fields(JsonWriter& out, const config::ParameterDefinition& parameter) {
  if (!parameter.vhost.empty()) out.field("component", parameter.component);
  out.field("name", parameter.name).field("value", FieldTable(parameter.value).find("value"));
  if (const auto maker = exported_maker(parameter)) out.field("maker", *maker);
}

void write_fields(JsonWriter& out, const config::QueueDefinition& queue) {
  out.field("name", queue.name).field("durable", queue.durable);
  out.field("auto_delete", queue.auto_delete).field("arguments", FieldTable(queue.arguments));
}

void write_fields(JsonWriter& out, const config::ExchangeDefinition& exchange) {
  out.field("name", exchange.name).field("type", exchange.type).field("durable", exchange.durable);
  out.field("auto_delete", exchange.auto_delete).field("internal", exchange.internal);
  out.field("arguments", FieldTable(exchange.arguments));
}

void write_fields(JsonWriter& out, const exchange::Binding& binding) {
  out.field("source", binding.source).field("destination", binding.destination);
  out.field("destination_type", binding.to_exchange ? "exchange" : "queue");
  out.field("routing_key", binding.routing_key).field("arguments", FieldTable(binding.arguments));
}

std::vector<config::ParameterDefinition> all_parameters(const config::Catalog& catalog) {
  std::vector<config::ParameterDefinition> all;
  const auto as_value = [](const std::string& table) {
    return protocol::FieldTableBuilder().table("value", table).take();
  };
  for (const auto& [key, policy] : catalog.operator_policies)
    all.push_back({policy.vhost, "operator_policy", policy.name, as_value(policy_table(policy))});
  for (const auto& [key, vhost] : catalog.vhosts) {
    const std::string limits = limits_table(vhost.limits);
    if (!limits.empty()) all.push_back({vhost.name, "vhost-limits", "limits", as_value(limits)});
  }
  for (const auto& [key, parameter] : catalog.parameters) all.push_back(parameter);
  return all;
}

config::VhostDefinition read_vhost(const config::Catalog& catalog, const std::string& name,
                                   const JsonFields& json) {
  config::VhostDefinition vhost = known_or_new(catalog.vhosts, {name});
  vhost.name = name;
  std::string& type = vhost.default_queue_type;
  for (const JsonFields& about : {json.object("metadata"), json}) {
    vhost.description = about.text_or("description", vhost.description);
    if (about.has("tags")) vhost.tags = about.words("tags");
    if (about.has("protected_from_deletion"))
      vhost.protected_from_deletion = about.flag("protected_from_deletion");
    type = about.text_or("default_queue_type", type);
  }
  if (type == "undefined") type.clear();
  if (type == "rabbit_classic_queue" || type == "rabbit_quorum_queue" ||
      type == "rabbit_stream_queue")
    type = split_words(type, "_")[1];
  if (!type.empty() && !has_word(config::kQueueTypes, type))
    throw std::invalid_argument("default_queue_type should be classic, quorum or stream");
  if (json.has("tracing")) vhost.tracing = json.flag("tracing");
  return json.table("limits").empty() ? vhost : with_limits(vhost, json.object("limits"));
}

config::VhostDefinition with_limits(config::VhostDefinition vhost, const JsonFields& limits) {
  vhost.limits = {.publish = vhost.limits.publish};
  for (const auto& [name, value] : limits.all()) set_limit(vhost.limits, name, value);
  return vhost;
}

config::UserDefinition read_user(const config::Catalog& catalog, const std::string& name,
                                 const JsonFields& json, std::string_view hashing) {
  if (!json.has("tags")) throw std::invalid_argument("tags_not_present");
  config::UserDefinition user = known_or_new(catalog.users, {name});
  user.name = name;
  user.tags = json.words("tags");
  const JsonFields limits = json.object("limits");
  for (const auto& [limit, value] : limits.all()) set_limit(user.limits, limit, value);
  const std::string password = json.text_or("password");
  const std::string hash = json.text_or("password_hash");
  if (!password.empty() && !hash.empty())
    throw std::invalid_argument("both_password_and_password_hash_are_provided");
  if (!password.empty()) {
    set_password(user, password, hashing);
    return user;
  }
  user.password_hash = hash;
  user.hashing_algorithm = json.text_or("hashing_algorithm");
  if (user.hashing_algorithm.empty() || hash.empty())
    user.hashing_algorithm = config::algorithm_of_hash(hash);
  if (!decode_base64(hash)) throw std::invalid_argument("not_base64: password_hash");
  if (const auto error =
          hash.empty() ? std::nullopt : config::check_password_hash(hash, user.hashing_algorithm))
    throw std::invalid_argument(*error);
  return user;
}

config::PermissionDefinition read_permission(const config::Catalog& catalog,
                                             const std::string& vhost, const std::string& user,
                                             const JsonFields& json) {
  if (!json.has("configure") || !json.has("write") || !json.has("read"))
    throw std::invalid_argument("a key is missing; expected configure, write and read");
  require_both(catalog, vhost, user);
  return {user,
          vhost,
          read_pattern(json, "configure"),
          read_pattern(json, "write"),
          read_pattern(json, "read"),
          known_or_new(catalog.permissions, {vhost, user}).built_in};
}

config::TopicPermissionDefinition read_topic_permission(const config::Catalog& catalog,
                                                        const std::string& vhost,
                                                        const std::string& user,
                                                        const JsonFields& json) {
  require_both(catalog, vhost, user);
  return {user, vhost, json.name("exchange"), read_pattern(json, "write"),
          read_pattern(json, "read")};
}

config::PolicyDefinition read_policy(const config::Catalog& catalog, const std::string& vhost,
                                     const std::string& name, const JsonFields& json,
                                     bool of_operator) {
  config::PolicyDefinition policy =
      known_or_new(of_operator ? catalog.operator_policies : catalog.policies, {vhost, name});
  policy.vhost = vhost;
  policy.name = name;
  policy.pattern = read_pattern(json, "pattern");
  json.require("definition");
  assign_table(policy.definition, json.table("definition"));
  if (const auto error =
          config::validate_policy_definition(FieldTable(policy.definition), of_operator))
    validation_failed(*error);
  const std::string apply_to = json.text_or("apply-to");
  const auto* known =
      std::find(kApplyToNames.begin(), kApplyToNames.end(), apply_to.empty() ? "all" : apply_to);
  if (known == kApplyToNames.end())
    validation_failed(fmt::format("apply-to '{}' unrecognised; should be one of {}", apply_to,
                                  fmt::join(kApplyToNames, ", ")));
  policy.apply_to = static_cast<config::ApplyTo>(known - kApplyToNames.begin());
  const std::int64_t priority =
      json.has("priority") ? json.require("priority").integer().value_or(INT64_MAX) : 0;
  if (!std::in_range<std::int32_t>(priority))
    validation_failed("priority should be a number of 32 bits");
  policy.priority = static_cast<std::int32_t>(priority);
  policy.merge = json.flag("merge");
  return policy;
}

config::ParameterDefinition read_parameter(const config::Catalog& catalog,
                                           const config::CatalogKey& key, const JsonFields& json) {
  config::ParameterDefinition parameter{key[0], key[1], key[2],
                                        known_or_new(catalog.parameters, key).value};
  std::string given = protocol::FieldTableBuilder().value("value", json.require("value")).take();
  if (parameter.configures_links()) {
    const auto restored = config::restore_passwords(FieldTable(given), FieldTable(parameter.value));
    if (!restored) {
      validation_failed(
          fmt::format("a URI has the placeholder {} for its password; put the real password in",
                      config::kMaskedPassword));
    }
    given = *restored;
  }
  // A parameter that does not change keeps its maker.
  if (table_as_json(without_maker(parameter).value) != table_as_json(given)) {
    parameter.value = given;
    if (json.has("maker")) parameter = with_imported_maker(parameter, json.require("maker"));
  }
  if (parameter.vhost.empty()) return parameter;
  if (!parameter.configures_links())
    validation_failed("component " + parameter.component + " not found");
  constexpr std::size_t kUpstreamsMax = 1000;
  const std::size_t most =
      key[1] == config::ParameterDefinition::kShovel ? Shovels::kMost : kUpstreamsMax;
  const auto is_other = [&](const auto& entry) {
    return entry.first[1] == key[1] && entry.first != key;
  };
  if (std::cmp_greater_equal(
          std::count_if(catalog.parameters.begin(), catalog.parameters.end(), is_other), most)) {
    validation_failed(fmt::format("there may be {} {}s at most", most, key[1]));
  }
  try {
    config::validate_link_parameter(parameter);
  } catch (const std::invalid_argument& error) {
    validation_failed(error.what());
  }
  return parameter;
}

}  // namespace leveret::server
