#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

namespace leveret::config {

inline constexpr std::uint16_t kPeerPort = 5680;
inline constexpr std::size_t kSecretBytesMin = 16;
inline constexpr std::size_t kNodesMax = 9;

// The address on which a node accepts connections from other nodes.
struct PeerAddress {
  // Reads HOST, HOST:PORT or [IPv6]:PORT. Returns nothing for any other text.
  static std::optional<PeerAddress> parse(std::string_view text);
  std::string text() const;
  bool operator==(const PeerAddress&) const = default;

  std::string host;
  std::uint16_t port = kPeerPort;
};

// A node name has up to 63 letters, digits, dots, - and _.
bool is_node_name(std::string_view text);

// The section `replication`, for a single broker with warm standbys.
struct ReplicationSettings {
  bool operator==(const ReplicationSettings&) const = default;

  std::optional<PeerAddress> listen;  // empty: the section only has the secret, for --follow
  std::string secret;
};

// The section `cluster`.
struct ClusterSettings {
  bool operator==(const ClusterSettings&) const = default;

  std::string name;
  std::string node;  // one of `nodes`
  // For the first start; later the Raft log has the members.
  std::map<std::string, PeerAddress> nodes;
  PeerAddress listen;
  std::string secret;
  std::int64_t election_timeout_ms = 300;
  std::string preferred = {};   // the node that should lead; empty: any
  bool proxies_clients = true;  // else only the leader has its ports open
  // How much of transient messages a planned handover keeps; empty: it follows the memory.
  std::optional<std::uint64_t> handover_limit_bytes = {};
};

}  // namespace leveret::config
