#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace leveret::replication {

// A node of a cluster, a warm copy, or the broker that one follows, as this process sees it.
struct PeerStatus {
  std::string name;
  std::string address;
  // "leader", "follower", "learner", "candidate", "joining", "removed", "copy" or "source"
  std::string role;
  bool votes = false;
  bool reachable = true;
  bool fetches_files = false;
  std::uint64_t bytes_behind = 0;
  std::int64_t ms_behind = 0;
  std::string version = {};
  // The remaining fields describe members of a cluster.
  // It answers, has nearly all of the log, and has valid files.
  bool is_current = false;
  std::optional<std::uint64_t> free_bytes = {};  // on its disk; empty: it is not reachable
  // The top-level keys in which its configuration file differs from the leader's.
  std::vector<std::string> differing_keys = {};
  std::string damage = {};  // what is wrong with its files, as a sentence; empty: nothing
};

// As it stands it is that of a single broker.
struct Status {
  // The death of one more voter would stop the cluster.
  bool is_critical() const {
    std::size_t voters = 0;
    std::size_t current = 0;
    for (const PeerStatus& peer : peers) {
      voters += peer.votes ? 1 : 0;
      current += peer.votes && peer.is_current ? 1 : 0;
    }
    return voters > 1 && current <= voters / 2 + 1;
  }

  std::string cluster;  // empty: there is none
  std::string node;
  std::string role = "source";  // of this process, as in PeerStatus
  std::string leader;           // empty: none is known
  bool serving = true;          // clients get to a broker through this process
  std::uint64_t term = 0;
  std::uint64_t commit = 0;
  std::uint64_t leader_changes = 0;  // that this process has seen
  std::uint64_t log_bytes = 0;
  std::vector<PeerStatus> peers;  // in a cluster with this node
  std::string preferred = {};     // cluster.prefer of this node
};

}  // namespace leveret::replication
