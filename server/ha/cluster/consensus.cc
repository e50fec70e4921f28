#include "server/ha/cluster/consensus.h"

#include <algorithm>
#include <utility>

namespace leveret::cluster {
namespace {

using replication::Entry, replication::LogId;

Members members_in(const std::string& payload) {
  auto logged = replication::decode<LoggedMembers>(payload);
  if (!logged) throw replication::ReplicaError("the list of members is malformed");
  return std::move(logged->members);
}

}  // namespace

Consensus::Consensus(const replication::Environment& env, replication::Replica& replica,
                     HardState& hard_state, std::uint64_t commit, std::uint64_t election_ticks,
                     Callbacks callbacks)
    : env_(env),
      replica_(replica),
      hard_state_(hard_state),
      callbacks_(std::move(callbacks)),
      election_ticks_(election_ticks),
      members_(members_in(replica.applied().members)),
      applied_(replica.applied().log_id.index) {
  // An installed snapshot may come from a later term than the stored one.
  const LogId last = replica.log().last();
  const std::uint64_t term = std::max(hard_state.term, last.term);
  engine_ = make_engine({hard_state.id, term, term == hard_state.term ? hard_state.vote : 0,
                         std::clamp(commit, applied_, last.index), applied_, election_ticks,
                         env.sizes.entry, env.random()},
                        members_, replica.log());
  take_ready();
}

void Consensus::tick() {
  ++ticks_;
  if (state_.leader != 0) {
    backoff_.note_leader();
  } else if (unstored_hard_states_ > 0 || backoff_.skips_tick()) {
    return;
  }
  engine_->tick();
  take_ready();
}

// A leader that can send but not receive steps down only after up to two election timeouts. Its
// heartbeats would keep the followers from starting an election for all that time. So the leader
// withholds them after half a timeout of silence, and resumes when it hears a majority again.
bool Consensus::hears_majority() const {
  std::size_t heard = 0;
  for (const Member& member : members_.all) {
    const auto contact = heard_at_tick_.find(member.id);
    const bool is_recent =
        contact != heard_at_tick_.end() && ticks_ - contact->second <= election_ticks_ / 2;
    if (member.votes && (is_recent || member.id == hard_state_.id)) ++heard;
  }
  return heard >= majority_of(members_.voters());
}

bool Consensus::is_wanted(const RaftMessage& message) const {
  const RaftHeader& header = message.header;
  if (message.cluster_id != replica_.applied().cluster_id || header.to != hard_state_.id)
    return false;
  if (header.type == RaftHeader::Type::kTimeoutNow) return callbacks_.may_campaign();
  // A node that has lost acknowledged entries votes as if it still had them.
  if (header.asks_for_vote())
    return LogId{header.log_term, header.index} >= replica_.log().lost().value_or(LogId());
  std::uint64_t expected_index = header.index + 1;
  for (const Entry& entry : message.entries) {
    if (entry.log_id.index != expected_index) return false;
    ++expected_index;
  }
  return message.entries.empty() || !replica_.is_congested();
}

void Consensus::receive(const RaftMessage& message) {
  if (!is_wanted(message)) return;
  note_contact(message.header.from);
  engine_->step(message);
  take_ready(message.entries);
}

void Consensus::propose(Entry entry) {
  entry.log_id = {state_.term, replica_.log().last().index + 1};
  engine_->propose(entry);
  take_ready({std::move(entry)});
}

void Consensus::transfer(std::uint64_t to) {
  engine_->transfer(to);
  take_ready();
}

void Consensus::probe(std::uint64_t id) {
  if (is_leader() && id != hard_state_.id) engine_->probe(id);
}

void Consensus::offer_log(std::uint64_t id) {
  if (is_leader()) engine_->offer_log(id);
}

void Consensus::take_ready(const std::vector<Entry>& offered) {
  state_ = engine_->state();
  while (const auto ready = engine_->ready()) {
    append(*ready, offered);
    store_and_send(*ready);
    if (ready->apply_up_to != 0) apply(ready->apply_up_to);
    state_ = engine_->state();
  }
}

void Consensus::append(const Engine::Ready& ready, const std::vector<Entry>& offered) {
  for (const LogId& log_id : ready.entries) {
    const std::uint64_t at = offered.empty() ? 0 : log_id.index - offered.front().log_id.index;
    const bool is_offered = at < offered.size() && offered[at].log_id == log_id;
    // The engine creates only one kind of entry itself: the empty first entry of a new leader.
    if (!is_offered && !is_leader())
      throw replication::ReplicaError("internal error: the consensus engine has an unknown entry");
    replica_.log().append(is_offered
                              ? offered[at]
                              : Entry{log_id, Entry::Type::kBatch, replication::make_payload("")},
                          state_.commit);
  }
}

void Consensus::store_and_send(const Engine::Ready& ready) {
  const bool hard_state_changed =
      std::pair(state_.term, state_.vote) != std::pair(hard_state_.term, hard_state_.vote);
  if (hard_state_changed) {
    if (hard_state_.term != state_.term) backoff_.note_new_term();
    hard_state_.term = state_.term;
    hard_state_.vote = state_.vote;
    replica_.log().add_job(
        [&disk = env_.disk, hard_state = hard_state_] { hard_state.write(disk); });
    ++unstored_hard_states_;
  }
  const bool stores = hard_state_changed || !ready.entries.empty() || unstored_readies_ > 0;
  std::vector<Outbound> held;
  for (const Engine::Outgoing& outgoing : ready.messages) {
    const RaftHeader& header = outgoing.header;
    if (header.asks_for_vote() && !callbacks_.may_campaign()) continue;
    if (header.type == RaftHeader::Type::kHeartbeat) {
      withholds_heartbeats_ = !hears_majority();
      if (withholds_heartbeats_) continue;
    }
    // A heartbeat response acknowledges no entry, so it does not wait for the log. Otherwise a slow
    // disk would look like a dead node. Every message waits for the hard state: a single voter
    // becomes leader before its term is stored, and must not send entries of that term to a
    // learner.
    const bool waits = outgoing.waits_for_disk && header.type != RaftHeader::Type::kHeartbeatAnswer;
    Outbound message{header, replica_.log().run(header.index, header.index + outgoing.entries)};
    if (unstored_hard_states_ > 0 || (waits && stores)) {
      held.push_back(std::move(message));
    } else {
      send(std::move(message));
    }
  }
  if (!stores) return engine_->persisted(ready.number);
  if (!hard_state_changed && ready.entries.empty() && held.empty()) return;
  ++unstored_readies_;
  replica_.log().flush([this, alive = std::weak_ptr(alive_), hard_state_changed, began = ticks_,
                        number = ready.number, held = std::move(held)] {
    if (alive.expired()) return;
    --unstored_readies_;
    if (hard_state_changed) {
      --unstored_hard_states_;
      backoff_.note_stored(ticks_ - began, env_.random());
    }
    for (const Outbound& message : held) send(message);
    engine_->persisted(number);
    take_ready();
    callbacks_.changed();
  });
}

void Consensus::send(Outbound message) {
  const RaftHeader header = message.header;
  const replication::EntryLog& log = replica_.log();
  // A follower refuses entries that overtake earlier ones.
  const bool must_queue = header.type == RaftHeader::Type::kAppend && reads_[header.to] > 0;
  if (!must_queue && replication::EntryLog::is_in_memory(message.entries))
    return send_loaded(header, replication::load_entries(env_.disk, message.entries));
  // A message that was held may name entries that a new leader has replaced since.
  if (!message.entries.empty() && !log.has(message.entries.back().entry.log_id)) return;
  ++reads_[header.to];
  log.read(std::move(message.entries), [this, header, alive = std::weak_ptr(alive_)](auto loaded) {
    if (alive.expired()) return;
    --reads_[header.to];
    if (loaded) send_loaded(header, std::move(*loaded));
  });
}

void Consensus::send_loaded(const RaftHeader& header, std::vector<Entry> entries) const {
  RaftMessage message{replica_.applied().cluster_id, header, std::move(entries)};
  if (message.entries.empty()) {
    return callbacks_.send(header.to, replication::encode(message), "",
                           /*is_urgent=*/header.type != RaftHeader::Type::kAppend);
  }
  // The last payload, which is usually the only one, is passed on without a copy.
  const replication::Payload tail =
      std::exchange(message.entries.back().payload, replication::make_payload(""));
  constexpr std::size_t kHeadBytes = 64;
  std::size_t bytes = kHeadBytes;
  for (const Entry& entry : message.entries) bytes += kHeadBytes + entry.payload->size();
  callbacks_.send(header.to, replication::encode_head(message, tail->size(), bytes), *tail,
                  /*is_urgent=*/false);
}

void Consensus::apply(std::uint64_t up_to) {
  while (applied_ < up_to) {
    const replication::LoggedEntry& logged = replica_.log().at(++applied_);
    if (logged.entry.type != Entry::Type::kMembers) continue;
    const Members before = std::exchange(members_, members_in(*logged.entry.payload));
    for (const Member& member : before.all) {
      if (members_.find(member.id) == nullptr) engine_->change(member, /*removes=*/true);
    }
    for (const Member& member : members_.all) {
      const Member* was = before.find(member.id);
      if (was == nullptr || was->votes != member.votes) engine_->change(member, /*removes=*/false);
    }
  }
  engine_->applied(up_to);
  replica_.apply_soon(up_to);
}

}  // namespace leveret::cluster
