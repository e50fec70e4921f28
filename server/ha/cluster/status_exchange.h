#pragma once

#include <cstdint>
#include <functional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "server/ha/cluster/node_context.h"

namespace leveret::cluster {

// Sends this node's status heartbeats, and enters those of the other nodes in the peer table.
class StatusExchange {
 public:
  struct Callbacks {
    // Fills in the fields that depend on the node's role and on its other components.
    std::function<void(StatusHeartbeat*)> describe_role;
    // Sees each status from this cluster before it is stored. Returns false to discard it.
    std::function<bool(const StatusHeartbeat&)> accept;
    // Returns the index after which warm standbys still need the log.
    std::function<std::uint64_t()> standbys_need_after;
    // Sees each status from another cluster of the same name.
    std::function<void(const StatusHeartbeat&)> foreign;
  };

  StatusExchange(NodeContext& node, Callbacks callbacks)
      : node_(node), callbacks_(std::move(callbacks)) {}

  // `digests`: of this node's configuration file, sorted by key.
  void set_digests(std::vector<Digest> digests) { digests_ = std::move(digests); }
  void set_figures(std::string figures) { figures_ = std::move(figures); }
  StatusHeartbeat own_status() const;

  bool is_due() const { return node_.now() >= send_at_; }
  void send_with_next_tick() { send_at_ = 0; }
  // Sends the status to all other nodes, and tells the replica how much log they still need.
  void send();
  void receive(const std::string& route, StatusHeartbeat heard);
  void receive(const std::string& route, AddressProbe probe);

 private:
  void describe_consensus(StatusHeartbeat* own) const;
  std::vector<Lag> lags() const;
  std::set<std::string> targets(const StatusHeartbeat& own) const;
  void retain_log_for_peers(const StatusHeartbeat& own);
  void probe_address(const Peer& peer) const;
  void answer(const std::string& to) const;
  bool is_from_this_cluster(const std::string& route, const StatusHeartbeat& heard);
  void warn_about(const StatusHeartbeat& heard, bool is_non_member);

  NodeContext& node_;
  const Callbacks callbacks_;
  std::vector<Digest> digests_;
  std::string figures_;
  MonotonicMs send_at_ = 0;
};

}  // namespace leveret::cluster
