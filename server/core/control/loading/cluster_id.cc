#include "server/core/control/loading/cluster_id.h"

#include "protocol/base/base64.h"
#include "protocol/base/crypto.h"
#include "protocol/field_table.h"
#include "server/runtime/process/host_name.h"

namespace leveret::server {
namespace {

std::string unique_cluster_name() {
  return "rabbit@" + short_host_name() + "-" + encode_hex(random_bytes(4));
}

const config::ParameterDefinition* find_cluster_id(const config::Catalog& catalog) {
  return catalog.parameters.get(
      {"", config::ParameterDefinition::kGlobal, config::kClusterIdParameter});
}

std::string cluster_id_field(const config::Catalog& catalog, const char* field) {
  const auto* id = find_cluster_id(catalog);
  return id == nullptr ? "" : std::string(protocol::FieldTable(id->value).string_or(field));
}

}  // namespace

config::ParameterDefinition new_cluster_id(bool with_name) {
  protocol::FieldTableBuilder table;
  // The prefix is RabbitMQ's, since dashboards show the value.
  table.string("value", "rabbitmq-cluster-id-" + encode_base64url(random_bytes(16)));
  if (with_name) table.string("name", unique_cluster_name());
  return {"", config::ParameterDefinition::kGlobal, config::kClusterIdParameter, table.take()};
}

std::string generated_cluster_name(const config::Catalog& catalog) {
  return cluster_id_field(catalog, "name");
}

void replace_generated_name(const std::string& name, config::Catalog* catalog) {
  if (name.empty()) return;
  protocol::FieldTableBuilder table;
  table.string("value", config::global_text(*catalog, config::kClusterIdParameter))
      .string("name", name);
  catalog->parameters.put(
      {"", config::ParameterDefinition::kGlobal, config::kClusterIdParameter, table.take()});
}

std::string stored_federation_name(const config::Catalog& catalog) {
  return cluster_id_field(catalog, "federation");
}

void store_federation_name(const std::string& name, config::Catalog* catalog) {
  config::ParameterDefinition id = *find_cluster_id(*catalog);
  id.value += protocol::FieldTableBuilder()
                  .string("federation", name.empty() ? unique_cluster_name() : name)
                  .take();
  catalog->parameters.put(id);
}

void store_name_of_cluster(const std::string& name, config::Catalog* catalog) {
  config::ParameterDefinition id = *find_cluster_id(*catalog);
  id.value = protocol::FieldTableBuilder()
                 .copy_without(protocol::FieldTable(id.value), {"cluster"})
                 .string("cluster", name)
                 .take();
  catalog->parameters.put(id);
}

std::string stored_name_of_cluster(const config::Catalog& catalog) {
  return cluster_id_field(catalog, "cluster");
}

}  // namespace leveret::server
