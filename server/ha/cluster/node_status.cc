#include <algorithm>

#include "server/ha/cluster/node.h"

// What a node tells its operator.

namespace leveret::cluster {

// The leader need not tell a node that it has removed.
bool Node::is_removed() const {
  const Members* newest = &consensus_->members();
  for (const Peer* peer : peers_.all()) {
    if (peer->status.cluster_id != 0 && peer->status.members.index > newest->index)
      newest = &peer->status.members;
  }
  return newest->find(hard_state_.id) == nullptr;
}

replication::PeerStatus Node::status_of(const Member& member, const StatusHeartbeat& own) const {
  const bool is_self =
      member.name == settings_.node && (member.id == hard_state_.id || !consensus_);
  const Peer* peer = member.id != 0 ? peers_.find(member.id) : peers_.find_unjoined(member.name);
  const StatusHeartbeat* heard = is_self ? &own : peer == nullptr ? nullptr : &peer->status;
  const Peer* leading = leader();
  const bool is_leader =
      consensus_ ? consensus_->state().leader == member.id : heard != nullptr && heard->is_leader;
  const char* role = member.id == 0 || (is_self && !consensus_) ? "joining"
                     : is_leader                                ? "leader"
                     : member.votes                             ? "follower"
                                                                : "learner";
  if (is_self && consensus_ && consensus_->state().is_candidate) role = "candidate";
  replication::PeerStatus row{member.name, member.address, role, member.votes, heard != nullptr};
  const StatusHeartbeat& leaders = leading == nullptr ? own : leading->status;
  for (const Lag& lag : leaders.lags) {
    if (lag.id != member.id) continue;
    row.bytes_behind = lag.bytes;
    row.ms_behind = static_cast<std::int64_t>(lag.ms);
  }
  if (heard == nullptr) return row;
  row.fetches_files = heard->fetches_files;
  row.version = heard->version;
  if (heard->free_bytes != UINT64_MAX) row.free_bytes = heard->free_bytes;
  if (leaders.is_leader) row.differing_keys = differing_keys(leaders.digests, heard->digests);
  row.damage = heard->damage;
  // Under load every follower is a moment behind. One that is further behind would delay confirms
  // if the majority needed it.
  constexpr MonotonicMs kLagMaxMs = 500;
  const bool keeps_up = row.ms_behind <= std::max(kLagMaxMs, settings_.election_timeout_ms) &&
                        row.bytes_behind <= env_.sizes.window &&
                        heard->applied >= leaders.base.index;
  const bool answers =
      is_self || env_.clock.now_ms() - peer->heard_at <= settings_.election_timeout_ms;
  row.is_current = answers && !heard->is_leaving && leaders.is_leader &&
                   (is_leader || (heard->is_eligible && keeps_up));
  return row;
}

replication::Status Node::status() const {
  const StatusHeartbeat own = own_status();
  replication::Status status;
  status.cluster = settings_.name;
  status.node = settings_.node;
  status.role = "joining";
  status.serving = !serving_address().empty();
  status.term = own.term;
  status.leader_changes = leader_changes_;
  status.log_bytes = replica_.log().bytes_after(0);
  status.preferred = preferred_;
  // A node that is not a member yet shows the cluster as the members describe it.
  Members members = own.members;
  for (const Peer* peer : peers_.all()) {
    if (!consensus_ && peer->status.cluster_id != 0 && peer->status.members.index > members.index)
      members = peer->status.members;
  }
  if (!consensus_ && members.find(settings_.node) == nullptr) members.all.push_back(own.self);
  for (const Member& member : members.all) {
    const auto& row = status.peers.emplace_back(status_of(member, own));
    if (row.role == "leader") status.leader = member.name;
    if (member.id == hard_state_.id) status.role = row.role;
  }
  if (consensus_) status.commit = consensus_->state().commit;
  if (consensus_ && is_removed()) status.role = "removed";
  standbys_.add_status(&status.peers);
  return status;
}

}  // namespace leveret::cluster
