#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "config/cluster_settings.h"

namespace leveret::config {

// What RabbitMQ's files and variables say about the nodes of its cluster.
class PeerDiscovery {
 public:
  // `main_file` is the rabbitmq.conf, which need not exist. Throws ConfigError for a file that
  // cannot be read. No value is refused here, because a broker with data must still start.
  explicit PeerDiscovery(const std::string& main_file);

  // Whether this node is meant to be one of several.
  bool expects_peers() const;
  // Whether there are cluster_formation keys, but none that gives the number of nodes.
  bool lacks_size() const { return has_keys_ && !size_hint_; }
  // Returns `name`, `node` and `nodes`. A node is named after its host. Throws std::runtime_error,
  // with advice, if the settings describe no usable cluster. REQUIRES: expects_peers().
  ClusterSettings translate() const;

 private:
  bool uses_list() const;
  void check() const;
  void add_pods(ClusterSettings* cluster) const;
  void add_listed_nodes(ClusterSettings* cluster) const;

  bool has_keys_ = false;
  std::string backend_;  // without rabbit_peer_discovery_; empty: none is set
  std::set<std::string> listed_;
  std::optional<std::string> size_hint_;
  std::uint16_t first_pod_ = 0;
  std::string host_suffix_;
};

// The part after @ of the name that RabbitMQ would have here.
std::string own_rabbitmq_host();
// Whether the two are equal, or one is the other with a domain.
bool is_same_host(std::string_view first, std::string_view second);

}  // namespace leveret::config
