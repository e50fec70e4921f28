#include "server/management/statistics/broker_context.h"

#include <cstdlib>

#include "server/core/control/loading/cluster_id.h"
#include "server/runtime/process/host_name.h"

namespace leveret::server {

std::string BrokerContext::cluster_name() const {
  const auto catalog = registry.in_force();
  const auto* set =
      catalog->parameters.get({"", config::ParameterDefinition::kGlobal, "cluster_name"});
  const auto value = set == nullptr ? std::nullopt : protocol::FieldTable(set->value).find("value");
  if (value && value->string()) return std::string(value->payload);
  if (started_with.cluster)
    return started_with.cluster_name.empty() ? started_with.cluster->name
                                             : started_with.cluster_name;
  if (std::string former = stored_name_of_cluster(*catalog); !former.empty()) return former;
  const std::string generated = generated_cluster_name(*catalog);
  return generated.empty() ? name : generated;
}

std::string BrokerContext::federation_name() const {
  const auto catalog = registry.in_force();
  const std::string stored = stored_federation_name(*catalog);
  const bool is_renamed = !config::global_text(*catalog, "cluster_name").empty();
  return is_renamed || stored.empty() ? cluster_name() : stored;
}

replication::Status BrokerContext::replication_status() const {
  replication::Status status = replication.status ? replication.status() : replication::Status();
  status.store_format = store.store().format();
  return status;
}

std::string node_name(const config::Settings& settings) {
  if (settings.cluster) return "rabbit@" + settings.cluster->node;
  const char* given = std::getenv("RABBITMQ_NODENAME");
  std::string name = given == nullptr || *given == '\0' ? "rabbit" : given;
  if (name.find('@') == name.npos) name.append("@").append(short_host_name());
  return name;
}

}  // namespace leveret::server
