#include "server/metrics/cluster.h"

#include <algorithm>

namespace leveret::server {

void write_cluster_metrics(Exposition& out, const replication::Status& status) {
  using replication::PeerStatus;
  const auto is_missing = [&status](const PeerStatus& peer) {
    return !status.cluster.empty() && !peer.reachable && peer.role != "copy";
  };
  out.single("unreachable_cluster_peers_count", "Nodes of the cluster that do not answer",
             std::count_if(status.peers.begin(), status.peers.end(), is_missing));
  if (!status.cluster.empty()) {
    out.single("leveret_cluster_leader", "1 on the node that leads", status.role == "leader");
    out.single("leveret_cluster_serving", "1 if clients of this node get to a leader",
               status.serving);
    out.single("leveret_cluster_term", "Rises with each election", status.term);
    out.single("leveret_cluster_leader_changes_total", "Leaders that this process has seen",
               status.leader_changes);
    out.single("leveret_cluster_commit_index", "Entries that a majority has", status.commit);
  }
  if (status.peers.empty()) return;
  out.single("leveret_replication_log_bytes", "Bytes of the entries in this node's log",
             status.log_bytes);
  const auto of_each = [&](const char* name, const char* help, double (*value)(const PeerStatus&)) {
    out.begin(name, help);
    for (const PeerStatus& peer : status.peers)
      out.sample(Exposition::labels({{"peer", peer.name}}), value(peer));
  };
  of_each("leveret_replication_reachable", "1 if that node or copy is heard",
          [](const PeerStatus& it) { return it.reachable ? 1.0 : 0.0; });
  of_each("leveret_replication_votes", "1 if it is a voter",
          [](const PeerStatus& it) { return it.votes ? 1.0 : 0.0; });
  of_each("leveret_replication_lag_bytes", "Bytes that it lacks",
          [](const PeerStatus& it) { return static_cast<double>(it.bytes_behind); });
  of_each("leveret_replication_lag_seconds", "Age of the oldest change that it lacks",
          [](const PeerStatus& it) { return static_cast<double>(it.ms_behind) / 1000; });
}

}  // namespace leveret::server
