#include <array>
#include <cstdint>
#include <set>
#include <string>
#include <string_view>

#include "config/yaml/yaml_environment.h"
#include "config/yaml/yaml_keys.h"
#include "config/yaml/yaml_settings.h"

namespace leveret::config {
namespace {

constexpr const char* kExpectedNodeName = "a name of up to 63 letters, digits, dots, - and _";

std::string read_shared_secret(const YamlFields& fields) {
  const auto text = fields.find("secret");
  const auto file = fields.find("secret_file");
  if (text && file) file->fail("is set together with secret; expected one of the two");
  if (!text && !file)
    fields.value().fail("has no secret; expected secret_file or secret, the same on all nodes");
  std::string error;
  std::string secret = text ? text->text() : read_secret_file(file->path(), file->file(), &error);
  if (!error.empty())
    file->fail("no secret in '" + file->path() + "': " + error + "; expected it in that file");
  if (secret.size() < kSecretBytesMin) {
    (text ? *text : *file)
        .fail("the secret is too short; expected " + std::to_string(kSecretBytesMin) +
              " bytes or more, such as `openssl rand -hex 32` prints");
  }
  return secret;
}

PeerAddress read_peer_address(const YamlValue& value) {
  const std::string text = value.text();
  // Refuse a port without a host, because a resolver would read the number as an IPv4 address.
  const bool is_number = text.find_first_not_of("0123456789") == text.npos;
  const auto address = is_number ? std::nullopt : PeerAddress::parse(text);
  if (!address) value.fail_expected("HOST or HOST:PORT, such as 10.0.0.1:5680");
  return *address;
}

std::map<std::string, PeerAddress> read_nodes(const YamlValue& value) {
  std::map<std::string, PeerAddress> nodes;
  std::set<std::string> taken;
  for (const auto& [name, where] : value.entries()) {
    if (!is_node_name(name))
      where.fail(std::string("is not a valid name; expected ") + kExpectedNodeName);
    const PeerAddress& address = nodes[name] = read_peer_address(where);
    if (address.port == 0 || address.host == "*" || address.host == "0.0.0.0" ||
        address.host == "::")
      where.fail_expected("an address and a port at which the other nodes reach this one");
    if (!taken.insert(address.text()).second)
      where.fail("appears twice; expected an address of its own for each node");
  }
  if (nodes.size() == 2)
    value.fail("has two nodes, and the failure of either would stop both; expected three");
  if (nodes.empty() || nodes.size() > kNodesMax)
    value.fail("has " + std::to_string(nodes.size()) + " nodes; expected three, five, or up to " +
               std::to_string(kNodesMax));
  return nodes;
}

}  // namespace

ReplicationSettings read_replication(const YamlValue& value) {
  const YamlFields fields(value, yaml_keys::kReplication);
  ReplicationSettings result;
  if (const auto listen = fields.find("listen")) result.listen = read_peer_address(*listen);
  result.secret = read_shared_secret(fields);
  return result;
}

ClusterSettings read_cluster(const YamlValue& value) {
  const YamlFields fields(value, yaml_keys::kCluster);
  ClusterSettings result;
  const YamlValue name = fields.require("name");
  result.name = name.text();
  if (!is_node_name(result.name)) name.fail_expected(kExpectedNodeName);
  result.nodes = read_nodes(fields.require("nodes"));
  const YamlValue node = fields.require("node");
  result.node = node.text();
  if (!result.nodes.contains(result.node)) node.fail_expected("one of the names under nodes");
  const auto listen = fields.find("listen");
  result.listen = listen ? read_peer_address(*listen) : result.nodes.at(result.node);
  result.secret = read_shared_secret(fields);
  if (const auto timeout = fields.find("election_timeout")) {
    result.election_timeout_ms = timeout->duration_ms(60'000, /*bare_unit_ms=*/0);
    if (result.election_timeout_ms < 100) timeout->fail_expected("a duration from 100ms to 60s");
  }
  if (const auto limit = fields.find("handover_limit"))
    result.handover_limit_bytes = limit->size(0, INT64_MAX);
  if (const auto preferred = fields.find("prefer")) {
    result.preferred = preferred->text();
    if (!result.nodes.contains(result.preferred))
      preferred->fail_expected("one of the names under nodes");
  }
  if (const auto clients = fields.find("clients")) {
    result.proxies_clients = clients->choice(yaml_keys::kFollowerModes) == 0;
  }
  return result;
}

}  // namespace leveret::config
