#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "server/ha/cluster/members.h"
#include "server/ha/replication/mirrored_file.h"
#include "server/ha/replication/wire.h"

namespace leveret::cluster {

// Raft's persistent state (the current term and the vote), with the node's identity and the known
// damage to its files. Unlike the data files, it is not replicated.
struct HardState {
  static constexpr replication::Kind kKind = replication::Kind::kHardState;
  static constexpr const char* kFileName = "replica.ballot";
  static void fields(auto& self, auto& visit) {
    visit(self.id, self.name, self.term, self.vote, self.damaged, self.beyond_repair);
    visit.added(self.has_diverged);
    visit.added(self.is_superseded, self.recoveries);
    visit.added(self.cluster_time_ms, self.has_wrong_clock);
  }

  // Both functions block, and throw replication::ReplicaError. read() returns nothing if the
  // directory has never belonged to a node.
  static std::optional<HardState> read(replication::Disk& disk) {
    return replication::decode<HardState>(replication::read_mirrored(disk, kFileName).value_or(""));
  }
  void write(replication::Disk& disk) const {
    replication::write_mirrored(disk, kFileName, replication::encode(*this));
  }

  std::uint64_t id = 0;
  std::string name;
  std::uint64_t term = 0;
  std::uint64_t vote = 0;
  // A corrupt file that must be fetched from another node. Empty if there is none.
  std::string damaged = {};
  // Corrupt files of which no node had a valid copy.
  std::vector<std::string> beyond_repair = {};
  // This node has committed other entries than the cluster, and refuses to start.
  bool has_diverged = false;
  // A recovered cluster has replaced this node's cluster. `has_diverged` is set too, so that
  // earlier releases also refuse to start.
  bool is_superseded = false;
  // The recoveries that have led to this node's cluster, oldest first.
  std::vector<Recovery> recoveries = {};
  std::uint64_t cluster_time_ms = 0;  // at most a minute old; see ClusterClock
  bool has_wrong_clock = false;       // this machine's clock differed from that time
};

}  // namespace leveret::cluster
