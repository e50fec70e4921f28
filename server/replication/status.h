#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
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
};

// As it stands it is that of a single broker.
struct Status {
  // The death of one more voter would stop the cluster.
  bool is_critical() const {
    std::size_t voters = 0;
    std::size_t heard = 0;
    for (const PeerStatus& peer : peers) {
      voters += peer.votes ? 1 : 0;
      heard += peer.votes && peer.reachable && !peer.fetches_files ? 1 : 0;
    }
    return voters > 1 && heard <= voters / 2 + 1;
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
};

struct Command {
  enum class Type : std::uint8_t { kAdd, kRemove, kHandover };

  Type type = Type::kAdd;
  std::string name;  // kHandover: may be empty
  std::string address = {};
  bool forced = false;
};

// What the management API sees of replication. Any thread that may block.
struct Controls {
  std::function<Status()> status;
  // Begins to carry it out. Returns why it is refused, or nothing. Null: there is no cluster.
  std::function<std::string(const Command&)> command;
};

}  // namespace leveret::replication
