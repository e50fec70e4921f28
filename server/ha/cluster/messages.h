#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "server/ha/cluster/members.h"
#include "server/ha/replication/entry.h"

// What the nodes of a cluster say to each other.

namespace leveret::cluster {

// A later release looks at this number in the beacons, and uses what it has added only when all
// members have it.
inline constexpr std::uint64_t kProtocol = 1;

// The engine's message without its entries.
struct RaftHeader {
  // Those of the crate's numbers that matter outside of it.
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
  static void fields(auto& self, auto& visit) { visit(self.cluster_id, self.header, self.entries); }

  std::uint64_t cluster_id = 0;
  RaftHeader header;
  std::vector<replication::Entry> entries;
};

// Of one key of the configuration.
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

// What a node says of itself, several times an election timeout. Once the cluster is founded, no
// promise rests on it.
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
  }

  std::uint64_t protocol = kProtocol;
  std::string version;
  std::string cluster;
  std::uint64_t cluster_id = 0;  // 0: it is in no cluster yet
  Member self;
  std::uint64_t incarnation = 0;  // see Replica::life()
  bool is_answer = false;         // to a stranger's
  bool has_data = false;          // of a single broker
  Members members;                // without an origin: those of its configuration
  std::uint64_t term = 0;
  bool is_leader = false;
  bool is_serving = false;
  bool is_eligible = false;  // to lead
  bool fetches_files = false;
  replication::LogId base;        // of its log
  std::uint64_t needs_after = 0;  // it will want the entries behind this one
  std::uint64_t applied = 0;
  std::uint64_t free_bytes = 0;
  std::vector<Digest> digests;
  std::vector<Lag> lags;  // the leader's

  // Version 0.1.0 sends none of the following.
  std::uint64_t sent_at = 0;  // milliseconds on the sender's clock, never 0
  std::uint64_t echo = 0;     // `sent_at` of the last beacon of the leader of `term`
  std::uint64_t applied_term = 0;
  std::vector<Reached> reached;  // of the others, so that a restored node learns what it has lost
  std::string damage;            // see PeerStatus
  bool is_leaving = false;       // its process is about to end
  std::string preferred;         // its cluster.prefer
  bool files_differ = false;     // from what the log has written, so it serves none
  std::uint32_t applied_fingerprint = 0;  // of that entry; 0: unknown
  std::vector<std::uint64_t> diverged;    // the lives of members that have applied other entries
};

}  // namespace leveret::cluster
