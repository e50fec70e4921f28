#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "server/ha/cluster/members.h"
#include "server/ha/replication/entry.h"

// The messages between the nodes of a cluster.

namespace leveret::cluster {

// The protocol version in status heartbeats. A later release must use its additions only when all
// members report its version.
inline constexpr std::uint64_t kProtocol = 1;

// The engine's message without its entries.
struct RaftHeader {
  // The values are those of the crate's MessageType. Only the ones that C++ code needs are named.
  enum class Type : std::uint64_t {
    kAppend = 3,
    kVote = 5,
    kHeartbeat = 8,
    kHeartbeatAnswer = 9,
    kTimeoutNow = 14,
    kPreVote = 17
  };

  static void fields(auto& self, auto& visit) {
    visit(self.type, self.from, self.to, self.term, self.log_term, self.index, self.commit,
          self.commit_term, self.reject_hint, self.reject, self.by_transfer);
  }
  bool asks_for_vote() const { return type == Type::kVote || type == Type::kPreVote; }

  Type type = Type::kAppend;
  std::uint64_t from = 0, to = 0, term = 0, log_term = 0, index = 0, commit = 0, commit_term = 0,
                reject_hint = 0;
  bool reject = false, by_transfer = false;
};

struct RaftMessage {
  static constexpr replication::Kind kKind = replication::Kind::kRaft;
  // Consensus uses encode_head(), which requires that the entries come last.
  static void fields(auto& self, auto& visit) { visit(self.cluster_id, self.header, self.entries); }

  std::uint64_t cluster_id = 0;
  RaftHeader header;
  std::vector<replication::Entry> entries;
};

// A hash of the value of one top-level key of the configuration file.
struct Digest {
  static void fields(auto& self, auto& visit) { visit(self.key, self.value); }
  auto operator<=>(const Digest&) const = default;

  std::string key;
  std::uint64_t value = 0;
};

struct Lag {
  static void fields(auto& self, auto& visit) { visit(self.id, self.bytes, self.ms); }

  std::uint64_t id = 0, bytes = 0, ms = 0;
};

// The last committed entry that a member has reported as applied.
struct Reached {
  static void fields(auto& self, auto& visit) { visit(self.id, self.log_id); }

  std::uint64_t id = 0;
  replication::LogId log_id;
};

// What a node reports about itself, at least three times in each election timeout. It is separate
// from Raft's own heartbeats. Once the cluster is founded, the safety of the log does not depend on
// it.
struct StatusHeartbeat {
  static constexpr replication::Kind kKind = replication::Kind::kStatusHeartbeat;
  static void fields(auto& self, auto& visit) {
    visit(self.protocol, self.version, self.cluster, self.cluster_id, self.self, self.incarnation,
          self.is_answer, self.has_data, self.members, self.term, self.is_leader, self.is_serving,
          self.is_eligible, self.fetches_files, self.base, self.needs_after, self.applied,
          self.free_bytes, self.digests, self.lags);
    visit.added(self.sent_at, self.echo, self.applied_term, self.reached, self.damage,
                self.is_leaving, self.preferred, self.files_differ, self.applied_fingerprint,
                self.diverged);
    visit.added(self.store_format);
    visit.added(self.guards_space, self.is_full, self.recoveries, self.foreign);
    visit.added(self.readable_format, self.needed_format);
    visit.added(self.uptime_ms, self.is_draining);
    visit.added(self.log_write_ms, self.known_format, self.wall_ms, self.cluster_time_ms,
                self.stops_cluster, self.consistent_from);
    visit.added(self.figures, self.joins_by_itself, self.has_wrong_clock);
  }

  std::uint64_t protocol = kProtocol;
  std::string version;
  std::string cluster;
  std::uint64_t cluster_id = 0;  // 0 if the sender belongs to no cluster yet
  Member self;
  std::uint64_t incarnation = 0;  // see Replica::incarnation()
  bool is_answer = false;         // it answers another status, and gets no answer itself
  bool has_data = false;          // the sender has a single broker's data
  Members members;                // the configured nodes, as long as `cluster_id` is 0
  std::uint64_t term = 0;
  bool is_leader = false;
  bool is_serving = false;
  bool is_eligible = false;  // the sender may become the leader
  bool fetches_files = false;
  replication::LogId base;        // see EntryLog::base()
  std::uint64_t needs_after = 0;  // the sender needs the entries after this index
  std::uint64_t applied = 0;
  std::uint64_t free_bytes = 0;
  std::vector<Digest> digests;
  std::vector<Lag> lags;  // only the leader sends these

  // Version 0.1.0 sends none of the following fields.
  std::uint64_t sent_at = 0;  // milliseconds on the sender's clock, never 0
  std::uint64_t echo = 0;     // `sent_at` of the last status from the leader of `term`
  std::uint64_t applied_term = 0;
  // How far the other members have come. A restored node learns from this what it has lost.
  std::vector<Reached> reached;
  std::string damage;       // see PeerStatus
  bool is_leaving = false;  // the sender's process is about to end
  std::string preferred;    // the sender's cluster.prefer
  // The sender's files differ from what the log has written, so it supplies no snapshot.
  bool files_differ = false;
  std::uint32_t applied_fingerprint = 0;  // of the entry at `applied`; 0 if it is unknown
  // The incarnations of the members that have applied other entries than the sender.
  std::vector<std::uint64_t> diverged;

  // The newest format of the store that the sender and its warm standbys read, and that its
  // max_store_format allows.
  std::uint32_t store_format = 1;

  // The sender pauses when its disk is full. An earlier release fails instead.
  bool guards_space = false;
  bool is_full = false;              // it has paused, or has no room for the snapshot that it needs
  std::vector<Recovery> recoveries;  // see HardState
  std::vector<Member> foreign;       // see PeerTable::foreign()

  std::uint32_t readable_format = 1;  // as `store_format`, for the sender alone
  std::uint32_t needed_format = 1;    // see Disk::note_format()

  std::uint64_t uptime_ms = 0;  // of the sender's process; 0: it is not known
  bool is_draining = false;     // the sender still serves, but is about to hand over

  std::uint64_t log_write_ms = 0;  // see EntryLog::write_ms()
  // As `store_format`, but it does not wait for standbys that may be about to connect. 0: not sent.
  std::uint32_t known_format = 0;
  std::uint64_t wall_ms = 0;          // of the sender's machine; 0 before release 0.5.0
  std::uint64_t cluster_time_ms = 0;  // see ClusterClock; 0: the sender does not know it
  bool stops_cluster = false;         // the operator has asked the sender to stop all nodes
  // The snapshot of the sender, or of one of its standbys, needs the entries up to this index.
  std::uint64_t consistent_from = 0;
  std::string figures;  // see PeerStatus
  // While the sender belongs to no cluster, it asks the leader to add it without a command.
  bool joins_by_itself = false;
  bool has_wrong_clock = false;  // see HardState
};

// Asks whether the node with this id listens at the address to which the message was sent.
struct AddressProbe {
  static constexpr replication::Kind kKind = replication::Kind::kAddressProbe;
  static void fields(auto& self, auto& visit) { visit(self.id, self.address, self.is_answer); }

  std::uint64_t id = 0;
  std::string address;
  bool is_answer = false;
};

}  // namespace leveret::cluster
