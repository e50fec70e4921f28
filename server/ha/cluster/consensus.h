#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "server/ha/cluster/election_backoff.h"
#include "server/ha/cluster/engine.h"
#include "server/ha/cluster/hard_state.h"
#include "server/ha/replication/replica.h"

namespace leveret::cluster {

// Runs the Raft engine on a replica's log. It implements the rules that the Raft library leaves to
// its user: what must be durable before a message is sent, and when an entry is applied.
//
// Only the replica's thread uses it. Every function may throw replication::ReplicaError.
class Consensus {
 public:
  struct Callbacks {
    // Sends `head` and `tail` as one message. An urgent message has no entries and no tail, and may
    // overtake the others.
    std::function<void(std::uint64_t to, const std::string& head, std::string_view tail,
                       bool is_urgent)>
        send;
    std::function<bool()> may_campaign;
    // Reports that a completed sync has changed the state, outside of any call by the owner.
    std::function<void()> changed;
  };

  // `commit` is an index that is known to be committed. This class keeps the term and the vote in
  // `hard_state` up to date, and stores them.
  Consensus(const replication::Environment& env, replication::Replica& replica,
            HardState& hard_state, std::uint64_t commit, std::uint64_t election_ticks,
            Callbacks callbacks);

  void tick();
  void receive(const RaftMessage& message);
  // Appends the entry at the next index.
  // REQUIRES: may_propose(), and for kMembers !state().changes_members.
  void propose(replication::Entry entry);
  void transfer(std::uint64_t to);
  void probe(std::uint64_t id);
  void offer_log(std::uint64_t id);
  // Records that a message other than a Raft message has arrived from that node.
  void note_contact(std::uint64_t id) { heard_at_tick_[id] = ticks_; }

  const Engine::State& state() const { return state_; }
  bool is_leader() const { return state_.leader == hard_state_.id; }
  bool may_propose() const { return is_leader() && !state_.transfers; }
  std::uint64_t matched(std::uint64_t id) const { return engine_->matched(id); }
  const Members& members() const { return members_; }
  // True if this leader has dropped its latest heartbeat because it hears no majority.
  bool withholds_heartbeats() const { return is_leader() && withholds_heartbeats_; }

 private:
  // A message whose entries may still have to be read from the disk.
  struct Outbound {
    RaftHeader header;
    std::vector<replication::LoggedEntry> entries;
  };

  // Handles all pending output of the engine. `offered` holds the payloads of the entries that the
  // engine has just been given.
  void take_ready(const std::vector<replication::Entry>& offered = {});
  void append(const Engine::Ready& ready, const std::vector<replication::Entry>& offered);
  void store_and_send(const Engine::Ready& ready);
  void send(Outbound message);
  void send_loaded(const RaftHeader& header, std::vector<replication::Entry> entries) const;
  void apply(std::uint64_t up_to);
  bool is_wanted(const RaftMessage& message) const;
  bool hears_majority() const;

  const replication::Environment& env_;
  replication::Replica& replica_;
  HardState& hard_state_;
  const Callbacks callbacks_;
  const std::uint64_t election_ticks_;
  ElectionBackoff backoff_{election_ticks_};
  Members members_;
  std::uint64_t applied_;
  std::unique_ptr<Engine> engine_;
  Engine::State state_;
  std::map<std::uint64_t, int> reads_;  // messages that wait for the read worker, by receiver
  // Silence is counted in ticks, so that a pause of this process does not look like silence.
  std::uint64_t ticks_ = 0;
  std::map<std::uint64_t, std::uint64_t> heard_at_tick_;  // by node id
  bool withholds_heartbeats_ = false;
  int unstored_hard_states_ = 0;
  int unstored_readies_ = 0;
  const std::shared_ptr<bool> alive_ = std::make_shared<bool>();
};

}  // namespace leveret::cluster
