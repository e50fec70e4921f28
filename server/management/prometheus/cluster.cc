#include "server/management/prometheus/cluster.h"

#include <algorithm>
#include <optional>

namespace leveret::server {
namespace {

void write_members(Exposition& out, const replication::Status& status) {
  using replication::PeerStatus;
  using Value = std::optional<double>;
  const auto of_members = [&](const char* name, const char* help, const auto& value_of) {
    out.begin(name, help);
    for (const PeerStatus& peer : status.peers) {
      const Value value = value_of(peer);
      if (value && peer.role != "copy")
        out.sample(Exposition::labels({{"peer", peer.name}}), *value);
    }
  };
  of_members("leveret_replication_current", "1 if the node answers, keeps up and has valid files",
             [](const PeerStatus& it) { return it.is_current ? 1.0 : 0.0; });
  of_members("leveret_replication_damaged", "1 if the node has found damage in its files",
             [](const PeerStatus& it) { return it.damage.empty() ? 0.0 : 1.0; });
  of_members("leveret_replication_differing_keys",
             "Top-level keys in which the node's configuration file differs from the leader's",
             [](const PeerStatus& it) { return static_cast<double>(it.differing_keys.size()); });
  of_members("leveret_replication_disk_free_bytes", "Free space on the node's disk",
             [](const PeerStatus& it) {
               return it.free_bytes ? Value(static_cast<double>(*it.free_bytes)) : Value();
             });
  of_members("leveret_replication_preferred", "1 if cluster.prefer names the node",
             [&status](const PeerStatus& it) { return it.name == status.preferred ? 1.0 : 0.0; });
}

}  // namespace

void write_cluster_metrics(Exposition& out, const replication::Status& status) {
  using replication::PeerStatus;
  const auto is_missing = [&status](const PeerStatus& peer) {
    return !status.cluster.empty() && !peer.reachable && peer.role != "copy";
  };
  out.single("unreachable_cluster_peers_count", "Nodes of the cluster that do not answer",
             std::count_if(status.peers.begin(), status.peers.end(), is_missing));
  if (!status.cluster.empty()) {
    out.single("leveret_cluster_leader", "1 on the node that leads", status.role == "leader");
    out.single("leveret_cluster_serving", "1 if clients of this node can reach a leader",
               status.serving);
    out.single("leveret_cluster_term", "Raft term, which rises with each election", status.term);
    out.single("leveret_cluster_leader_changes_total", "Leaders that this process has seen",
               status.leader_changes);
    out.single("leveret_cluster_commit_index", "Log entries that a majority has stored",
               status.commit);
  }
  if (status.peers.empty()) return;
  out.single("leveret_replication_log_bytes", "Bytes of the entries in this node's log",
             status.log_bytes);
  const auto of_each = [&](const char* name, const char* help, double (*value)(const PeerStatus&)) {
    out.begin(name, help);
    for (const PeerStatus& peer : status.peers)
      out.sample(Exposition::labels({{"peer", peer.name}}), value(peer));
  };
  of_each("leveret_replication_reachable", "1 if the node or warm standby is reachable",
          [](const PeerStatus& it) { return it.reachable ? 1.0 : 0.0; });
  of_each("leveret_replication_votes", "1 if it is a voter",
          [](const PeerStatus& it) { return it.votes ? 1.0 : 0.0; });
  of_each("leveret_replication_lag_bytes", "Replication lag in bytes",
          [](const PeerStatus& it) { return static_cast<double>(it.bytes_behind); });
  of_each("leveret_replication_lag_seconds", "Age of the oldest change that is not replicated yet",
          [](const PeerStatus& it) { return static_cast<double>(it.ms_behind) / 1000; });
  if (!status.cluster.empty()) write_members(out, status);
}

void write_reload_metrics(Exposition& out, const ReloadStatus& status) {
  out.single("leveret_config_reload_failed", "1 if the last reload failed or was refused",
             !status.failure.empty());
  out.single("leveret_config_restart_pending", "1 if a reloaded setting needs a restart",
             !status.restart_keys.empty());
}

}  // namespace leveret::server
