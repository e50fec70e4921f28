#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace leveret::replication {

// A node of a cluster, a warm standby, or a standby's source, as this process sees it.
struct PeerStatus {
  std::string name;
  std::string address;
  // One of "leader", "follower", "learner", "candidate", "joining", "removed", "source", and "copy"
  // for a warm standby.
  std::string role;
  bool votes = false;
  bool reachable = true;
  bool fetches_files = false;
  std::uint64_t bytes_behind = 0;
  std::int64_t ms_behind = 0;
  std::string version = {};
  // The remaining fields describe members of a cluster. A current member answers, has nearly all of
  // the log, and has valid files.
  bool is_current = false;
  std::optional<std::uint64_t> free_bytes = {};  // empty if the node is not reachable
  // The top-level keys in which its configuration file differs from the leader's.
  std::vector<std::string> differing_keys = {};
  std::string damage = {};  // a sentence on what is wrong with its files, or empty
  bool has_disk_alarm = false;
  bool has_lost_data = false;  // a node of this name runs with an empty data directory
  // The address in its own configuration, if it does not answer there and `address` is another one.
  std::string failing_address = {};
  bool is_too_old = false;  // its release cannot read the data; also set for a warm standby
  // The newest store format that its release, its settings and its standbys allow.
  std::optional<std::uint32_t> max_store_format = {};
  // How far its clock is ahead of the broker's, if that is known; also set for a warm standby.
  std::optional<std::int64_t> clock_skew_ms = {};
  // Its encoded NodeFigures, for monitoring. Empty if it is not reachable, or runs 0.4.0.
  std::string figures = {};
};

// A node that uses the cluster's name and secret, but is not a member.
struct Outsider {
  std::string name;
  std::string address;
  bool has_other_data = false;  // it belongs to another cluster; otherwise it waits to be added
};

// The replication status of this process. The default values describe a single broker.
struct Status {
  // True if the loss of one more voter would stop the cluster.
  bool is_critical() const {
    std::size_t voters = 0;
    std::size_t current = 0;
    for (const PeerStatus& peer : peers) {
      voters += peer.votes ? 1 : 0;
      current += peer.votes && peer.is_current ? 1 : 0;
    }
    return voters > 1 && current <= voters / 2 + 1;
  }

  std::string cluster;  // the cluster's name, or empty
  std::string node;
  std::string role = "source";  // of this process, as in PeerStatus
  std::string leader;           // empty if no leader is known
  bool serving = true;          // clients can reach a broker through this process
  std::uint64_t term = 0;
  std::uint64_t commit = 0;
  std::uint64_t leader_changes = 0;  // since this process started
  std::uint64_t log_bytes = 0;
  std::vector<PeerStatus> peers;  // in a cluster, this includes the node itself
  std::string preferred = {};     // cluster.prefer of this node
  // On the leader: why it does not hand over to the preferred node, or empty.
  std::string preferred_waits = {};
  // The part of each node's free space that is kept for the log.
  std::uint64_t reserve_bytes = 0;
  // Why the broker of this node makes no progress, or empty; see ProgressWatch.
  std::string stalled;
  bool hangs = false;
  std::vector<Outsider> outsiders = {};
  // On a follower that hears its leader: why the cluster cannot rely on it, or empty.
  std::string unready = {};
  std::optional<std::uint32_t> store_format = {};  // empty until a broker has reported it
};

}  // namespace leveret::replication
