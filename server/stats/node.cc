#include "server/stats/node.h"

#include <array>
#include <climits>
#include <cstdlib>
#include <unistd.h>

namespace leveret::server {

std::string Node::cluster_name() const {
  const auto catalog = registry.in_force();
  const auto* set =
      catalog->parameters.get({"", config::ParameterDefinition::kGlobal, "cluster_name"});
  const auto value = set == nullptr ? std::nullopt : protocol::FieldTable(set->value).find("value");
  return value && value->string() ? std::string(value->payload) : name;
}

std::string node_name() {
  const char* given = std::getenv("RABBITMQ_NODENAME");
  std::string name = given == nullptr || *given == '\0' ? "rabbit" : given;
  std::array<char, HOST_NAME_MAX + 1> host{};
  ::gethostname(host.data(), HOST_NAME_MAX);
  if (name.find('@') == name.npos)
    name.append("@").append(config::split_at(host.data(), '.').first);
  return name;
}

}  // namespace leveret::server
