#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "server/ha/cluster/node_context.h"

namespace leveret::cluster {

// Compares this node's log with what the status heartbeats of the others say. Raft assumes that no
// node forgets what it has stored. A data directory that was restored from a file system snapshot
// breaks that assumption, and this class detects the consequences.
class HistoryCheck {
 public:
  // Continues a sentence that begins with the data directory.
  static constexpr const char* kDiverged =
      "has committed other changes than the rest of the cluster, as happens after another node was "
      "restored from a snapshot. To keep this node's data, run `leveret cluster recover "
      "--from-this-node`. To keep the cluster's, empty this directory, and remove and add the node";
  static constexpr const char* kSuperseded =
      "belongs to a cluster that `leveret cluster recover` has replaced, so this node does not "
      "serve. Its data is kept. To read it, run `leveret cluster recover --from-this-node` without "
      "the section cluster. To rejoin, empty this directory, start the node, and run `leveretctl "
      "cluster add` on the recovered cluster";
  // Why a node with `has_diverged` does not run.
  static const char* refusal(const HardState& state) {
    return state.is_superseded ? kSuperseded : kDiverged;
  }

  explicit HistoryCheck(NodeContext& node) : node_(node) {}

  // Records whether the sender has applied other entries than this node. Returns true if it has,
  // and if a majority of the voters now disagrees with this node.
  bool is_outvoted_after(const StatusHeartbeat& heard);
  // If the sender knows that this node once had more entries, marks those as lost in the log.
  void detect_restore(const StatusHeartbeat& heard);
  // True if the sender's cluster was recovered from this node's cluster, and replaces it.
  bool is_superseded_by(const StatusHeartbeat& heard) const;
  // Stores the recoveries that a node of this cluster reports, so that every member can stop the
  // nodes of a former cluster.
  void adopt_recoveries(const StatusHeartbeat& heard);

  bool has_diverged(std::uint64_t id) const { return diverged_.contains(id); }
  // For StatusHeartbeat::diverged.
  std::vector<std::uint64_t> diverged_incarnations() const;

 private:
  bool contradicts(const StatusHeartbeat& heard) const;

  NodeContext& node_;
  // The incarnations of the members that have applied other entries than this node, by member id.
  std::map<std::uint64_t, std::uint64_t> diverged_;
};

}  // namespace leveret::cluster
