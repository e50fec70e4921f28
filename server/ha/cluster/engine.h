#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <stdexcept>
#include <vector>

#include "server/ha/cluster/messages.h"
#include "server/ha/replication/entry_log.h"

namespace leveret::cluster {

// Raft without thread, clock, disk or socket: the crate `raft`, in engine/. It reads the log that
// it is given. After each call the owner takes what is ready().
//
// All of it throws replication::ReplicaError if the engine has met what cannot be.
class Engine {
 public:
  struct Start {
    std::uint64_t id = 0;
    std::uint64_t term = 0;
    std::uint64_t vote = 0;
    std::uint64_t commit = 0;
    std::uint64_t applied = 0;  // the members are those of this index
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
    std::uint64_t entries = 0;  // behind header.index
    bool waits_for_disk = false;
  };
  struct Ready {
    std::uint64_t number = 0;
    std::vector<replication::LogId> entries;  // for the log, before any other call
    std::vector<Outgoing> messages;
    std::uint64_t apply_up_to = 0;  // committed, and on this disk; 0: nothing new
  };

  virtual ~Engine() = default;

  virtual void tick() = 0;
  virtual void step(const RaftMessage& message) = 0;
  // REQUIRES: it leads, and neither transfers nor, for kMembers, changes members.
  virtual void propose(const replication::Entry& entry) = 0;
  virtual std::optional<Ready> ready() = 0;
  // All up to that Ready is durable.
  virtual void persisted(std::uint64_t number) = 0;
  // All changes of members up to there have been given to change().
  virtual void applied(std::uint64_t index) = 0;
  virtual void change(const Member& member, bool removes) = 0;
  virtual void transfer(std::uint64_t to) = 0;
  // That node may have other entries than the leader thinks.
  virtual void probe(std::uint64_t id) = 0;
  // If that node seems to need trimmed entries, it is sent those that follow them.
  virtual void offer_log(std::uint64_t id) = 0;
  // On the leader: up to where that node has the log durably.
  virtual std::uint64_t matched(std::uint64_t id) const = 0;
  virtual State state() const = 0;
};

// Why this build cannot be a node of a cluster; null: it can.
const char* why_no_engine();
std::unique_ptr<Engine> make_engine(const Engine::Start& start, const Members& members,
                                    const replication::EntryLog& log);

}  // namespace leveret::cluster
