#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <stdexcept>
#include <vector>

#include "server/ha/cluster/messages.h"
#include "server/ha/replication/entry_log.h"

namespace leveret::cluster {

// The Raft state machine, without a thread, clock, disk or socket. It wraps the Rust crate `raft`
// in engine/, and reads the log that it is given. After each call the owner must handle ready().
//
// Every function throws replication::ReplicaError if an invariant of the engine is violated.
class Engine {
 public:
  struct Start {
    std::uint64_t id = 0;
    std::uint64_t term = 0;
    std::uint64_t vote = 0;
    std::uint64_t commit = 0;
    std::uint64_t applied = 0;  // the index to which the given members belong
    std::uint64_t election_ticks = 0;
    std::uint64_t message_bytes = 0;
    std::uint64_t seed = 0;
  };
  struct State {
    std::uint64_t term = 0;
    std::uint64_t vote = 0;
    std::uint64_t leader = 0;  // 0: none is known
    std::uint64_t commit = 0;  // may be ahead of this node's own disk
    bool is_candidate = false;
    bool changes_members = false;
    bool transfers = false;
  };
  struct Outgoing {
    RaftHeader header;
    std::uint64_t entries = 0;  // how many entries follow header.index
    bool waits_for_disk = false;
  };
  struct Ready {
    std::uint64_t number = 0;
    // The owner must append these to the log before it makes any other call.
    std::vector<replication::LogId> entries;
    std::vector<Outgoing> messages;
    // Entries up to this index are committed and durable on this node. 0 means no change.
    std::uint64_t apply_up_to = 0;
  };

  virtual ~Engine() = default;

  virtual void tick() = 0;
  virtual void step(const RaftMessage& message) = 0;
  // REQUIRES: this node is the leader, and no leadership transfer is in progress. For kMembers, no
  // other membership change may be in progress.
  virtual void propose(const replication::Entry& entry) = 0;
  virtual std::optional<Ready> ready() = 0;
  // Reports that the Ready with this number, and all earlier ones, are durable.
  virtual void persisted(std::uint64_t number) = 0;
  // Reports that every membership change up to this index has been passed to change().
  virtual void applied(std::uint64_t index) = 0;
  virtual void change(const Member& member, bool removes) = 0;
  virtual void transfer(std::uint64_t to) = 0;
  // Makes the leader forget that node's match index and find it again, as is needed after a
  // restart.
  virtual void probe(std::uint64_t id) = 0;
  // If that node seems to need compacted entries, makes the leader try its first remaining entry.
  virtual void offer_log(std::uint64_t id) = 0;
  // On the leader, returns the match index: the last entry that is known to be durable on that
  // node.
  virtual std::uint64_t matched(std::uint64_t id) const = 0;
  virtual State state() const = 0;
};

// Returns why this build cannot be a node of a cluster, or null if it can.
const char* why_no_engine();
std::unique_ptr<Engine> make_engine(const Engine::Start& start, const Members& members,
                                    const replication::EntryLog& log);

}  // namespace leveret::cluster
