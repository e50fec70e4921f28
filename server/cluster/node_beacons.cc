#include <algorithm>
#include <fmt/format.h>
#include <iterator>
#include <set>

#include "server/cluster/node.h"

// What a node tells the others and its operator, and what it makes of theirs.

namespace leveret::cluster {
namespace {

std::set<std::string> differing_keys(const std::vector<Digest>& own,
                                     const std::vector<Digest>& other) {
  std::vector<Digest> differing;
  std::set_symmetric_difference(own.begin(), own.end(), other.begin(), other.end(),
                                std::back_inserter(differing));
  std::set<std::string> keys;
  for (const Digest& digest : differing) keys.insert(digest.key);
  return keys;
}

}  // namespace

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
  const auto space = around_.disk.space();
  own.free_bytes = space ? space->free : UINT64_MAX;
  own.digests = digests_;
  if (!consensus_) {
    for (const auto& [name, address] : settings_.nodes)
      own.members.all.push_back({0, name, address.text()});
    return own;
  }
  own.members = consensus_->members();
  own.term = consensus_->state().term;
  own.leads = consensus_->leads();
  own.serves = reign_ && reign_->serves;
  if (own.leads) own.lags = lags();
  return own;
}

void Node::send_beacons() {
  beacons_at_ =
      around_.clock.now_ms() + std::min<MonotonicMs>(settings_.election_timeout_ms / 3, 200);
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
  for (const std::string& address : addresses) around_.send(address, message);
  std::uint64_t wanted_from = feed_.wanted_from();
  for (const Member& member : own.members.all) {
    // One that is silent may be starting anew.
    const Peer* peer = peers_.last_of(member.id);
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
    return peers_.complain(fmt::format(
        "node {} has the data of another cluster of this name, as after a recovery, and is ignored",
        other.name));
  }
  const bool is_stranger = consensus_ && consensus_->members().find(other.id) == nullptr;
  if (is_stranger && !heard.is_answer) {
    Beacon answer = beacon();
    answer.is_answer = true;
    around_.send(route, replication::encode(answer));
  }
  if (is_stranger && heard.origin == 0 && consensus_->members().find(other.name) != nullptr) {
    peers_.complain(
        fmt::format("node {0} has come back without its data, and is refused: `leveret cluster "
                    "remove {0}`, then `leveret cluster add {0}`",
                    other.name));
  }
  if (origin == 0 && heard.origin != 0 && has_data_) {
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
  // It may have all that was trimmed here, and only its answer was lost.
  if (consensus_ && !heard.fetches_files) consensus_->offer_log(other.id);
  if (peers_.note(route, std::move(heard)) && consensus_) consensus_->probe(other.id);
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

// The leader need not tell a node that it has removed.
bool Node::is_removed() const {
  const Members* newest = &consensus_->members();
  for (const Peer* peer : peers_.all()) {
    if (peer->beacon.origin != 0 && peer->beacon.members.index > newest->index)
      newest = &peer->beacon.members;
  }
  return newest->find(ballot_.id) == nullptr;
}

replication::Status Node::status() const {
  const Beacon own = beacon();
  replication::Status status{settings_.name,
                             settings_.node,
                             "joining",
                             "",
                             !serving_address().empty(),
                             own.term,
                             0,
                             leader_changes_,
                             replica_.log().bytes_after(0),
                             {}};
  const Peer* leading = leader();
  const std::vector<Lag>& known_lags = leading == nullptr ? own.lags : leading->beacon.lags;
  for (const Member& member : own.members.all) {
    const bool is_self = member.name == settings_.node && (member.id == ballot_.id || !consensus_);
    const Peer* peer = consensus_ ? peers_.find(member.id) : peers_.find_blank(member.name);
    const Beacon* heard = is_self ? &own : peer == nullptr ? nullptr : &peer->beacon;
    const bool leads = consensus_ && consensus_->state().leader == member.id;
    const char* role = !consensus_    ? "joining"
                       : leads        ? "leader"
                       : member.votes ? "follower"
                                      : "learner";
    if (is_self && consensus_ && consensus_->state().is_candidate) role = "candidate";
    auto& row = status.peers.emplace_back(
        replication::PeerStatus{member.name, member.address, role, member.votes, heard != nullptr,
                                heard != nullptr && heard->fetches_files});
    if (heard != nullptr) row.version = heard->version;
    for (const Lag& lag : known_lags) {
      if (lag.id != member.id) continue;
      row.bytes_behind = lag.bytes;
      row.ms_behind = static_cast<std::int64_t>(lag.ms);
    }
    if (leads) status.leader = member.name;
    if (is_self) status.role = role;
  }
  if (consensus_) status.commit = consensus_->state().commit;
  if (consensus_ && is_removed()) status.role = "removed";
  feed_.add_status(&status.peers);
  return status;
}

}  // namespace leveret::cluster
