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

  explicit HistoryCheck(NodeContext& node) : node_(node) {}

  // Records whether the sender has applied other entries than this node. Returns true if it has,
  // and if a majority of the voters now disagrees with this node.
  bool is_outvoted_after(const StatusHeartbeat& heard);
  // If the sender knows that this node once had more entries, marks those as lost in the log.
  void detect_restore(const StatusHeartbeat& heard);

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
