#include "server/management/statistics/broker_context.h"

#include <array>
#include <climits>
#include <cstdlib>
#include <unistd.h>

namespace leveret::server {

std::string BrokerContext::cluster_name() const {
  const auto catalog = registry.in_force();
  const auto* set =
      catalog->parameters.get({"", config::ParameterDefinition::kGlobal, "cluster_name"});
  const auto value = set == nullptr ? std::nullopt : protocol::FieldTable(set->value).find("value");
  if (value && value->string()) return std::string(value->payload);
  return started_with.cluster ? started_with.cluster->name : name;
}

replication::Status BrokerContext::replication_status() const {
  return replication.status ? replication.status() : replication::Status();
}

std::string node_name(const config::Settings& settings) {
  if (settings.cluster) return "rabbit@" + settings.cluster->node;
  const char* given = std::getenv("RABBITMQ_NODENAME");
  std::string name = given == nullptr || *given == '\0' ? "rabbit" : given;
  std::array<char, HOST_NAME_MAX + 1> host{};
  ::gethostname(host.data(), HOST_NAME_MAX);
  if (name.find('@') == name.npos) name.append("@").append(split_at(host.data(), '.').first);
  return name;
}

}  // namespace leveret::server
