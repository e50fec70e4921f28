#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "config/model/catalog.h"
#include "exchange/binding.h"
#include "server/runtime/json/fields.h"
#include "server/runtime/json/writer.h"

// Definitions in RabbitMQ's JSON. The writers serve single requests and whole exports, and leave
// out the vhost. The readers serve single requests, and throw std::invalid_argument.

namespace leveret::server {

void write_fields(JsonWriter& out, const config::VhostDefinition& vhost);
void write_fields(JsonWriter& out, const config::UserDefinition& user, bool with_password = true);
void write_fields(JsonWriter& out, const config::PermissionDefinition& permission);
void write_fields(JsonWriter& out, const config::TopicPermissionDefinition& permission);
void write_fields(JsonWriter& out, const config::PolicyDefinition& policy);
void write_fields(JsonWriter& out, const config::ParameterDefinition& parameter);
void write_fields(JsonWriter& out, const config::QueueDefinition& queue);
void write_fields(JsonWriter& out, const config::ExchangeDefinition& exchange);
void write_fields(JsonWriter& out, const exchange::Binding& binding);

// A field table of those that are set.
std::string limits_table(config::VhostLimits limits);
std::string limits_table(config::UserLimits limits);
// Without a value the limit is cleared.
void set_limit(config::VhostLimits& limits, std::string_view name,
               const std::optional<protocol::FieldValue>& value);
void set_limit(config::UserLimits& limits, std::string_view name,
               const std::optional<protocol::FieldValue>& value);

// With operator policies and limits of vhosts, which RabbitMQ keeps as parameters.
std::vector<config::ParameterDefinition> all_parameters(const config::Catalog& catalog);

// A copy of the definition with that key, or an empty definition.
template <typename Definition>
Definition known_or_new(const config::Keyed<Definition>& all, const config::CatalogKey& key) {
  const Definition* known = all.get(key);
  return known == nullptr ? Definition() : *known;
}
// These two leave the old value alone if the new one means the same. Tools apply their whole state
// again and again, and that is no change.
void assign_table(std::string& table, const std::string& given);
void set_password(config::UserDefinition& user, const std::string& password,
                  std::string_view hashing);

// These begin with what the catalog has of that name, and keep what the JSON does not speak of.
config::VhostDefinition read_vhost(const config::Catalog& catalog, const std::string& name,
                                   const JsonFields& json);
config::UserDefinition read_user(const config::Catalog& catalog, const std::string& name,
                                 const JsonFields& json, std::string_view hashing);
config::PermissionDefinition read_permission(const config::Catalog& catalog,
                                             const std::string& vhost, const std::string& user,
                                             const JsonFields& json);
config::TopicPermissionDefinition read_topic_permission(const config::Catalog& catalog,
                                                        const std::string& vhost,
                                                        const std::string& user,
                                                        const JsonFields& json);
config::PolicyDefinition read_policy(const config::Catalog& catalog, const std::string& vhost,
                                     const std::string& name, const JsonFields& json,
                                     bool of_operator);
// A parameter for links, or a global one. `key`: vhost, component and name.
config::ParameterDefinition read_parameter(const config::Catalog& catalog,
                                           const config::CatalogKey& key, const JsonFields& json);
config::VhostDefinition with_limits(config::VhostDefinition vhost, const JsonFields& limits);

// Equal for tables that JSON cannot tell apart, whatever their order and the widths of numbers.
std::string table_as_json(std::string_view table);

}  // namespace leveret::server
