#include <cstdint>
#include <set>
#include <string>
#include <string_view>

#include "config/yaml/yaml_environment.h"
#include "config/yaml/yaml_rows.h"
#include "config/yaml/yaml_settings.h"

namespace leveret::config::yaml_keys {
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

constexpr std::string_view kFollowerModes[] = {"proxy", "refuse"};

bool read_is_proxy(const YamlValue& value) {
  return value.choice(kFollowerModes) == 0;
}

std::int64_t read_election_timeout(const YamlValue& value) {
  const std::int64_t ms = value.duration_ms(60'000, /*bare_unit_ms=*/0);
  if (ms < 100) value.fail_expected("a duration from 100ms to 60s");
  return ms;
}

constexpr YamlKey kReplicationKeys[] = {
    key<&ReplicationSettings::listen, read_peer_address>("listen"),
    {"secret", kText},
    {"secret_file", kText},
};

constexpr YamlKey kClusterKeys[] = {
    key<&ClusterSettings::name, &YamlValue::text>("name", kText | kRequired),
    key<&ClusterSettings::node, &YamlValue::text>("node", kText | kRequired),
    key<&ClusterSettings::nodes, read_nodes>("nodes", kAnyMapping | kRequired),
    key<&ClusterSettings::listen, read_peer_address>("listen"),
    {"secret", kText},
    {"secret_file", kText},
    key<&ClusterSettings::election_timeout_ms, read_election_timeout>("election_timeout", kNumber),
    bytes<&ClusterSettings::handover_limit_bytes>("handover_limit", 0),
    key<&ClusterSettings::proxies_clients, read_is_proxy>("clients", 0, nullptr, kFollowerModes),
    key<&ClusterSettings::preferred, &YamlValue::text>("prefer"),
};

}  // namespace

constinit const YamlMapping kReplication{"replication", kReplicationKeys};
constinit const YamlMapping kCluster{"cluster", kClusterKeys};

ReplicationSettings read_replication(const YamlValue& value) {
  const YamlFields fields(value, kReplication);
  ReplicationSettings result;
  fields.read_into(&result);
  result.secret = read_shared_secret(fields);
  return result;
}

ClusterSettings read_cluster(const YamlValue& value) {
  const YamlFields fields(value, kCluster);
  ClusterSettings result;
  fields.read_into(&result);
  if (!is_node_name(result.name)) fields.require("name").fail_expected(kExpectedNodeName);
  for (const auto& node : {fields.find("node"), fields.find("prefer")}) {
    if (node && !result.nodes.contains(node->text()))
      node->fail_expected("one of the names under nodes");
  }
  if (!fields.find("listen")) result.listen = result.nodes.at(result.node);
  result.secret = read_shared_secret(fields);
  return result;
}

}  // namespace leveret::config::yaml_keys
