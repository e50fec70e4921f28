#include <algorithm>
#include <fmt/format.h>
#include <set>

#include "server/ha/cluster/node.h"
#include "server/runtime/process/log_area.h"

// What a node tells the others, and what it makes of their beacons.

namespace leveret::cluster {

Beacon Node::beacon() const {
  Beacon own;
  own.version = LEVERET_VERSION;
  own.cluster = settings_.name;
  own.origin = replica_.applied().origin;
  own.self = {ballot_.id, settings_.node, settings_.nodes.at(settings_.node).text()};
  own.life = replica_.life();
  own.has_data = has_data_;
  own.is_fit = is_fit();
  own.fetches_files = catch_up_.is_active() || !replica_.exists();
  own.base = replica_.log().base();
  own.needs_from =
      catch_up_.fetches_at().value_or(consensus_ ? consensus_->state().commit : UINT64_MAX);
  own.applied = replica_.applied().place.index;
  own.applied_term = replica_.applied().place.term;
  if (own.applied > own.base.index && own.applied <= replica_.log().last().index)
    own.applied_fingerprint = replica_.log().at(own.applied).fingerprint;
  for (const auto& [id, life] : diverged_) own.diverged.push_back(life);
  own.free_bytes = replica_.free_bytes();
  own.digests = digests_;
  own.sent_at = static_cast<std::uint64_t>(std::max<MonotonicMs>(around_.clock.now_ms(), 1));
  own.is_leaving = stops_;
  own.preferred = preferred_;
  own.files_differ = !replica_.difference().empty();
  own.damage = ballot_.damaged.empty() ? replica_.difference() : ballot_.damaged + " is corrupt";
  if (!consensus_) {
    for (const auto& [name, address] : settings_.nodes)
      own.members.all.push_back({0, name, address.text()});
    return own;
  }
  own.members = consensus_->members();
  own.term = consensus_->state().term;
  own.leads = consensus_->leads();
  // The followers' election timers run on while heartbeats are withheld, so the echo of this
  // message must not extend the lease.
  if (consensus_->withholds_heartbeats()) own.sent_at = 1;
  own.serves = reign_ && reign_->serves;
  if (own.leads) own.lags = lags();
  if (const Peer* leading = leader(); leading != nullptr && leading->beacon.term == own.term)
    own.echo = leading->beacon.sent_at;
  for (const Member& member : own.members.all) {
    if (const Peer* peer = peers_.last_of(member.id))
      own.reached.push_back({member.id, peer->reached});
  }
  return own;
}

void Node::send_beacons() {
  beacons_at_ =
      around_.clock.now_ms() + std::min<MonotonicMs>(settings_.election_timeout_ms / 3, 200);
  replica_.measure_free_space();
  if (starts_consensus_) return;
  const Beacon own = beacon();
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
    if (own.origin == 0 && peer->beacon.origin != 0) add_others(peer->beacon.members);
  }
  for (const std::string& address : addresses) around_.send_urgent(address, message);
  std::uint64_t wanted_from = feed_.wanted_from();
  for (const Member& member : own.members.all) {
    // One that is silent may be starting anew.
    const Peer* peer = peers_.last_of(member.id);
    if (peer == nullptr && member.id != ballot_.id) wanted_from = own.base.index;
    if (peer != nullptr && peer->beacon.needs_from >= own.base.index)
      wanted_from = std::min(wanted_from, peer->beacon.needs_from);
  }
  replica_.keep_log_from(wanted_from);
}

void Node::take_beacon(const std::string& route, Beacon heard) {
  const Member other = heard.self;
  const std::uint64_t origin = replica_.applied().origin;
  if (other.id == ballot_.id) return;
  if (heard.cluster != settings_.name)
    return peers_.complain(fmt::format("node {} at {} is of the cluster {}, and is ignored",
                                       other.name, other.address, heard.cluster));
  if (origin != 0 && heard.origin != 0 && heard.origin != origin) {
    return peers_.complain(
        fmt::format("node {} has the data of another cluster of this name, as after a recovery, "
                    "and is ignored. To add it, empty its data directory",
                    other.name));
  }
  const Member* member = consensus_ ? consensus_->members().find(other.id) : nullptr;
  const bool is_stranger = consensus_ && member == nullptr;
  const std::string answer_to = member == nullptr ? route : member->address;
  if (member != nullptr) around_.heard(answer_to, route);
  complain_about(heard, is_stranger);
  notice_divergence(heard);
  if (ballot_.has_diverged) return;
  notice_restore(heard);
  if (member != nullptr) consensus_->note_contact(other.id);
  extend_lease(&heard);
  // The leader needs the echo at once, for its lease.
  const bool wants_answer = !heard.is_answer && (is_stranger || (heard.leads && consensus_));
  // It may have all that was trimmed here, and only its answer was lost.
  if (consensus_ && !heard.fetches_files) consensus_->offer_log(other.id);
  if (peers_.note(route, std::move(heard)) && consensus_) consensus_->probe(other.id);
  if (!wants_answer) return;
  Beacon answer = beacon();
  answer.is_answer = true;
  around_.send_urgent(answer_to, replication::encode(answer));
}

// Both nodes have applied an entry with that index, and it is not the same.
bool Node::contradicts(const Beacon& heard) const {
  const replication::EntryLog& log = replica_.log();
  if (heard.applied_fingerprint == 0 || heard.applied <= log.base().index ||
      heard.applied > std::min(replica_.applied().place.index, log.last().index))
    return false;
  const replication::LoggedEntry& own = log.at(heard.applied);
  return own.entry.place.term != heard.applied_term || own.fingerprint != heard.applied_fingerprint;
}

// Raft rules this out, unless a node forgets what it has stored. This node may then be the only one
// with some confirmed messages, so it leaves the choice to the operator.
void Node::notice_divergence(const Beacon& heard) {
  if (!consensus_ || heard.origin == 0) return;
  const auto known = diverged_.find(heard.self.id);
  if (known != diverged_.end() && known->second != heard.life) diverged_.erase(known);
  // Only the node that is further can compare the entries, so it tells the other.
  if (!contradicts(heard) &&
      std::count(heard.diverged.begin(), heard.diverged.end(), replica_.life()) == 0)
    return;
  diverged_[heard.self.id] = heard.life;
  peers_.complain(fmt::format("node {} has committed other changes than this node, and is ignored",
                              heard.self.name));
  const Members& members = consensus_->members();
  const auto outvotes = [this](const Member& it) { return it.votes && diverged_.contains(it.id); };
  if (static_cast<std::size_t>(std::count_if(members.all.begin(), members.all.end(), outvotes)) <
      majority_of(members.voters()))
    return;
  ballot_.has_diverged = true;
  stop([] {});
  replica_.log().add_job([&disk = around_.disk, ballot = ballot_] { ballot.write(disk); });
  replica_.log().flush([this] { around_.fail(std::string("the data directory ") + kDiverged); });
}

void Node::notice_restore(const Beacon& heard) {
  if (!consensus_ || heard.origin == 0 || catch_up_.is_active()) return;
  replication::EntryLog& log = replica_.log();
  for (const Reached& reached : heard.reached) {
    if (reached.id != ballot_.id || reached.place <= log.lost().value_or(log.last())) continue;
    server::log_of(config::LogArea::kCluster)
        .error(
            "the log of this node ends at entry {}, but node {} knows that it once had entry {}. "
            "The data directory may have been restored from a snapshot. This node does not lead "
            "until it has caught up",
            log.last().index, heard.self.name, reached.place.index);
    log.note_lost(reached.place);
  }
}

void Node::complain_about(const Beacon& heard, bool is_stranger) {
  const Member& other = heard.self;
  const std::uint64_t origin = replica_.applied().origin;
  if (is_stranger && heard.origin == 0 && consensus_->members().find(other.name) != nullptr) {
    peers_.complain(
        fmt::format("node {0} has come back without its data, and is refused. On another node, run "
                    "`leveret cluster remove {0} --yes`, then `leveret cluster add {0}`. Without a "
                    "majority, use `leveret cluster recover`",
                    other.name));
  }
  if (origin == 0 && heard.origin != 0 && has_own_data()) {
    peers_.complain(
        "this node has a single broker's data, and cannot join a cluster that has other data; "
        "empty its data directory");
  } else if (origin == 0 && heard.origin != 0 && heard.members.find(ballot_.id) == nullptr) {
    peers_.complain(
        fmt::format("this node is no member of the cluster; it waits for `leveret cluster add {}`",
                    settings_.node));
  }
  if (heard.leads && heard.digests != digests_) {
    peers_.complain(fmt::format(
        "the configuration of the leader, {}, is in force, and differs from this node's in: {}",
        other.name, fmt::join(differing_keys(digests_, heard.digests), ", ")));
  }
}

const Peer* Node::leader() const {
  const Peer* peer = consensus_ ? peers_.find(consensus_->state().leader) : nullptr;
  return peer != nullptr && peer->beacon.leads ? peer : nullptr;
}

std::string Node::serving_address() const {
  if (reign_) return reign_->serves ? settings_.nodes.at(settings_.node).text() : "";
  const Peer* peer = leader();
  if (peer == nullptr || !peer->beacon.serves) return "";
  const Member* member = consensus_->members().find(peer->beacon.self.id);
  return (member == nullptr ? peer->beacon.self : *member).address;
}

std::vector<Lag> Node::lags() const {
  const replication::EntryLog& log = replica_.log();
  std::vector<Lag> all;
  for (const Member& member : consensus_->members().all) {
    const std::uint64_t has = std::max(consensus_->matched(member.id), log.base().index);
    const MonotonicMs ms =
        has < log.last().index ? around_.clock.now_ms() - log.at(has + 1).came_at : 0;
    all.push_back({member.id, log.bytes_after(has), static_cast<std::uint64_t>(ms)});
  }
  return all;
}

}  // namespace leveret::cluster
