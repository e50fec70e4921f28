#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "server/ha/replication/wire.h"

// An address is not an identity: containers get each other's addresses, and names follow late. So
// every connection says which machine it wants, and any other machine refuses it.

namespace leveret::replication {

// A node at an address. Environment::send() takes its text().
struct Target {
  // Reads NODE@HOST:PORT, or HOST:PORT for any node.
  static Target parse(std::string_view text);
  std::string text() const { return node.empty() ? address : node + "@" + address; }

  std::string node;
  std::string address;
};

// A machine, or the machine that a connection wants. An empty value of the latter accepts any.
struct Identity {
  static void fields(auto& self, auto& visit) { visit(self.cluster, self.node, self.cluster_id); }
  bool operator==(const Identity&) const = default;
  Identity with_node(const std::string& name) const { return {cluster, name, cluster_id}; }

  std::string cluster = {};  // the cluster's name; for a single broker, its host and data directory
  std::string node = {};     // empty for a single broker
  std::uint64_t cluster_id = 0;  // 0 before the node has joined
  // The clusters that a recovery has replaced by this one. They are not sent.
  std::vector<std::uint64_t> former_ids = {};
};

enum class Admission : std::uint8_t { kAccepted, kOtherNode, kOtherCluster };

Admission admit(const Identity& own, const Identity& wanted);

// The first message of a link in each direction. Releases before 0.5.0 send only its kind, and
// ignore it.
struct Hello {
  static constexpr Kind kKind = Kind::kHello;
  static void fields(auto& self, auto& visit) { visit(self.identity, self.admission); }

  // The side that has dialed names the machine that it wants. The other side names itself.
  Identity identity;
  Admission admission = Admission::kAccepted;
};

}  // namespace leveret::replication
