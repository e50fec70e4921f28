#include "server/core/control/cluster_id.h"

#include "protocol/base/base64.h"
#include "protocol/base/crypto.h"
#include "protocol/field_table.h"
#include "server/runtime/process/host_name.h"

namespace leveret::server {

config::ParameterDefinition new_cluster_id(bool with_name) {
  protocol::FieldTableBuilder table;
  // The prefix is RabbitMQ's, since dashboards show the value.
  table.string("value", "rabbitmq-cluster-id-" + encode_base64url(random_bytes(16)));
  if (with_name)
    table.string("name", "rabbit@" + short_host_name() + "-" + encode_hex(random_bytes(4)));
  return {"", config::ParameterDefinition::kGlobal, config::kClusterIdParameter, table.take()};
}

std::string generated_cluster_name(const config::Catalog& catalog) {
  const auto* id = catalog.parameters.get(
      {"", config::ParameterDefinition::kGlobal, config::kClusterIdParameter});
  const auto name = id == nullptr ? std::nullopt : protocol::FieldTable(id->value).find("name");
  return name ? std::string(name->payload) : "";
}

void replace_generated_name(const std::string& name, config::Catalog* catalog) {
  if (name.empty()) return;
  protocol::FieldTableBuilder table;
  table.string("value", config::global_text(*catalog, config::kClusterIdParameter))
      .string("name", name);
  catalog->parameters.put(
      {"", config::ParameterDefinition::kGlobal, config::kClusterIdParameter, table.take()});
}

}  // namespace leveret::server
