#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "server/ha/replication/mirrored_file.h"
#include "server/ha/replication/wire.h"

namespace leveret::cluster {

// What a node stores that is its own, and no other node's.
struct HardState {
  static constexpr replication::Kind kKind = replication::Kind::kHardState;
  static constexpr const char* kFileName = "replica.ballot";
  static void fields(auto& self, auto& visit) {
    visit(self.id, self.name, self.term, self.vote, self.damaged, self.beyond_repair);
    visit.added(self.has_diverged);
  }

  // Both block, and throw replication::ReplicaError. Empty: the directory was never a node's.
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
  std::string damaged = {};  // a file that is to be fetched from another node; empty: none
  std::vector<std::string> beyond_repair = {};  // no other node had them better
  bool has_diverged = false;  // it has committed other entries than the cluster has
};

}  // namespace leveret::cluster
