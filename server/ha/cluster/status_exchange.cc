#include <algorithm>
#include <fmt/format.h>
#include <set>

#include "server/ha/cluster/node.h"
#include "server/runtime/process/log_area.h"

// What a node tells the others, and what it makes of their beacons.

namespace leveret::cluster {

StatusHeartbeat Node::own_status() const {
  StatusHeartbeat own;
  own.version = LEVERET_VERSION;
  own.cluster = settings_.name;
  own.cluster_id = replica_.applied().cluster_id;
  own.self = {hard_state_.id, settings_.node, settings_.nodes.at(settings_.node).text()};
  own.incarnation = replica_.incarnation();
  own.has_data = has_data_;
  own.is_eligible = is_eligible();
  own.fetches_files = catch_up_.is_active() || !replica_.exists();
  own.base = replica_.log().base();
  own.needs_after =
      catch_up_.fetches_at().value_or(consensus_ ? consensus_->state().commit : UINT64_MAX);
  own.applied = replica_.applied().log_id.index;
  own.applied_term = replica_.applied().log_id.term;
  if (own.applied > own.base.index && own.applied <= replica_.log().last().index)
    own.applied_fingerprint = replica_.log().at(own.applied).fingerprint;
  for (const auto& [id, incarnation] : diverged_) own.diverged.push_back(incarnation);
  own.free_bytes = replica_.free_bytes();
  own.digests = digests_;
  own.sent_at = static_cast<std::uint64_t>(std::max<MonotonicMs>(env_.clock.now_ms(), 1));
  own.is_leaving = is_stopping_;
  own.preferred = preferred_;
  own.files_differ = !replica_.difference().empty();
  own.damage =
      hard_state_.damaged.empty() ? replica_.difference() : hard_state_.damaged + " is corrupt";
  if (!consensus_) {
    for (const auto& [name, address] : settings_.nodes)
      own.members.all.push_back({0, name, address.text()});
    return own;
  }
  own.members = consensus_->members();
  own.term = consensus_->state().term;
  own.is_leader = consensus_->is_leader();
  // The followers' election timers run on while heartbeats are withheld, so the echo of this
  // message must not extend the lease.
  if (consensus_->withholds_heartbeats()) own.sent_at = 1;
  own.is_serving = leadership_ && leadership_->is_serving;
  if (own.is_leader) own.lags = lags();
  if (const Peer* leading = leader(); leading != nullptr && leading->status.term == own.term)
    own.echo = leading->status.sent_at;
  for (const Member& member : own.members.all) {
    if (const Peer* peer = peers_.last_of(member.id))
      own.reached.push_back({member.id, peer->reached});
  }
  return own;
}

void Node::send_status() {
  send_status_at_ =
      env_.clock.now_ms() + std::min<MonotonicMs>(settings_.election_timeout_ms / 3, 200);
  replica_.measure_free_space();
  if (starts_consensus_) return;
  const StatusHeartbeat own = own_status();
  const std::string message = replication::encode(own);
  std::set<std::string> addresses;
  const auto add_others = [&](const Members& members) {
    for (const Member& member : members.all) {
      if (member.name != settings_.node) addresses.insert(member.address);
    }
  };
  add_others(own.members);
  // The leader that is to add this node may not be in its configuration.
  for (const Peer* peer : peers_.all()) {
    if (own.cluster_id == 0 && peer->status.cluster_id != 0) add_others(peer->status.members);
  }
  for (const std::string& address : addresses) env_.send_urgent(address, message);
  std::uint64_t retain_after = standbys_.retain_after();
  for (const Member& member : own.members.all) {
    // One that is silent may be starting anew.
    const Peer* peer = peers_.last_of(member.id);
    if (peer == nullptr && member.id != hard_state_.id) retain_after = own.base.index;
    if (peer != nullptr && peer->status.needs_after >= own.base.index)
      retain_after = std::min(retain_after, peer->status.needs_after);
  }
  replica_.retain_log_after(retain_after);
}

void Node::receive_status(const std::string& route, StatusHeartbeat heard) {
  const Member other = heard.self;
  const std::uint64_t cluster_id = replica_.applied().cluster_id;
  if (other.id == hard_state_.id) return;
  if (heard.cluster != settings_.name)
    return peers_.warn_once(fmt::format("node {} at {} is of the cluster {}, and is ignored",
                                        other.name, other.address, heard.cluster));
  if (cluster_id != 0 && heard.cluster_id != 0 && heard.cluster_id != cluster_id) {
    return peers_.warn_once(
        fmt::format("node {} has the data of another cluster of this name, as after a recovery, "
                    "and is ignored. To add it, empty its data directory",
                    other.name));
  }
  const Member* member = consensus_ ? consensus_->members().find(other.id) : nullptr;
  const bool is_non_member = consensus_ && member == nullptr;
  const std::string answer_to = member == nullptr ? route : member->address;
  if (member != nullptr) env_.heard(answer_to, route);
  warn_about(heard, is_non_member);
  notice_divergence(heard);
  if (hard_state_.has_diverged) return;
  notice_restore(heard);
  if (member != nullptr) consensus_->note_contact(other.id);
  extend_lease(&heard);
  // The leader needs the echo at once, for its lease.
  const bool wants_answer = !heard.is_answer && (is_non_member || (heard.is_leader && consensus_));
  // It may have all that was trimmed here, and only its answer was lost.
  if (consensus_ && !heard.fetches_files) consensus_->offer_log(other.id);
  if (peers_.note(route, std::move(heard)) && consensus_) consensus_->probe(other.id);
  if (!wants_answer) return;
  StatusHeartbeat answer = own_status();
  answer.is_answer = true;
  env_.send_urgent(answer_to, replication::encode(answer));
}

// Both nodes have applied an entry with that index, and it is not the same.
bool Node::contradicts(const StatusHeartbeat& heard) const {
  const replication::EntryLog& log = replica_.log();
  if (heard.applied_fingerprint == 0 || heard.applied <= log.base().index ||
      heard.applied > std::min(replica_.applied().log_id.index, log.last().index))
    return false;
  const replication::LoggedEntry& own = log.at(heard.applied);
  return own.entry.log_id.term != heard.applied_term ||
         own.fingerprint != heard.applied_fingerprint;
}

// Raft rules this out, unless a node forgets what it has stored. This node may then be the only one
// with some confirmed messages, so it leaves the choice to the operator.
void Node::notice_divergence(const StatusHeartbeat& heard) {
  if (!consensus_ || heard.cluster_id == 0) return;
  const auto known = diverged_.find(heard.self.id);
  if (known != diverged_.end() && known->second != heard.incarnation) diverged_.erase(known);
  // Only the node that is further can compare the entries, so it tells the other.
  if (!contradicts(heard) &&
      std::count(heard.diverged.begin(), heard.diverged.end(), replica_.incarnation()) == 0)
    return;
  diverged_[heard.self.id] = heard.incarnation;
  peers_.warn_once(fmt::format("node {} has committed other changes than this node, and is ignored",
                               heard.self.name));
  const Members& members = consensus_->members();
  const auto outvotes = [this](const Member& it) { return it.votes && diverged_.contains(it.id); };
  if (static_cast<std::size_t>(std::count_if(members.all.begin(), members.all.end(), outvotes)) <
      majority_of(members.voters()))
    return;
  hard_state_.has_diverged = true;
  stop([] {});
  replica_.log().add_job([&disk = env_.disk, hard_state = hard_state_] { hard_state.write(disk); });
  replica_.log().flush([this] { env_.fail(std::string("the data directory ") + kDiverged); });
}

void Node::notice_restore(const StatusHeartbeat& heard) {
  if (!consensus_ || heard.cluster_id == 0 || catch_up_.is_active()) return;
  replication::EntryLog& log = replica_.log();
  for (const Reached& reached : heard.reached) {
    if (reached.id != hard_state_.id || reached.log_id <= log.lost().value_or(log.last())) continue;
    server::log_of(config::LogArea::kCluster)
        .error(
            "the log of this node ends at entry {}, but node {} knows that it once had entry {}. "
            "The data directory may have been restored from a snapshot. This node does not lead "
            "until it has caught up",
            log.last().index, heard.self.name, reached.log_id.index);
    log.note_lost(reached.log_id);
  }
}

void Node::warn_about(const StatusHeartbeat& heard, bool is_non_member) {
  const Member& other = heard.self;
  const std::uint64_t cluster_id = replica_.applied().cluster_id;
  if (is_non_member && heard.cluster_id == 0 && consensus_->members().find(other.name) != nullptr) {
    peers_.warn_once(
        fmt::format("node {0} has come back without its data, and is refused. On another node, run "
                    "`leveret cluster remove {0} --yes`, then `leveret cluster add {0}`. Without a "
                    "majority, use `leveret cluster recover`",
                    other.name));
  }
  if (cluster_id == 0 && heard.cluster_id != 0 && has_own_data()) {
    peers_.warn_once(
        "this node has a single broker's data, and cannot join a cluster that has other data; "
        "empty its data directory");
  } else if (cluster_id == 0 && heard.cluster_id != 0 &&
             heard.members.find(hard_state_.id) == nullptr) {
    peers_.warn_once(
        fmt::format("this node is no member of the cluster; it waits for `leveret cluster add {}`",
                    settings_.node));
  }
  if (heard.is_leader && heard.digests != digests_) {
    peers_.warn_once(fmt::format(
        "the configuration of the leader, {}, is in force, and differs from this node's in: {}",
        other.name, fmt::join(differing_keys(digests_, heard.digests), ", ")));
  }
}

const Peer* Node::leader() const {
  const Peer* peer = consensus_ ? peers_.find(consensus_->state().leader) : nullptr;
  return peer != nullptr && peer->status.is_leader ? peer : nullptr;
}

std::string Node::serving_address() const {
  if (leadership_) return leadership_->is_serving ? settings_.nodes.at(settings_.node).text() : "";
  const Peer* peer = leader();
  if (peer == nullptr || !peer->status.is_serving) return "";
  const Member* member = consensus_->members().find(peer->status.self.id);
  return (member == nullptr ? peer->status.self : *member).address;
}

std::vector<Lag> Node::lags() const {
  const replication::EntryLog& log = replica_.log();
  std::vector<Lag> all;
  for (const Member& member : consensus_->members().all) {
    const std::uint64_t has = std::max(consensus_->matched(member.id), log.base().index);
    const MonotonicMs ms =
        has < log.last().index ? env_.clock.now_ms() - log.at(has + 1).received_at : 0;
    all.push_back({member.id, log.bytes_after(has), static_cast<std::uint64_t>(ms)});
  }
  return all;
}

}  // namespace leveret::cluster
