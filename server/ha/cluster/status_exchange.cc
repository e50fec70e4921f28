#include "server/ha/cluster/status_exchange.h"

#include <algorithm>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <set>

namespace leveret::cluster {

StatusHeartbeat StatusExchange::own_status() const {
  const replication::Replica& replica = node_.replica;
  const std::string& corrupt_file = node_.hard_state.damaged;
  StatusHeartbeat own;
  own.version = LEVERET_VERSION;
  own.cluster = node_.settings.name;
  own.cluster_id = node_.cluster_id();
  own.self = {node_.hard_state.id, node_.settings.node, node_.own_address()};
  own.incarnation = replica.incarnation();
  own.has_data = node_.has_data;
  own.joins_by_itself = node_.joins_by_itself;
  own.base = replica.log().base();
  own.applied = replica.applied().log_id.index;
  own.applied_term = replica.applied().log_id.term;
  if (own.applied > own.base.index && own.applied <= replica.log().last().index)
    own.applied_fingerprint = replica.log().at(own.applied).fingerprint;
  own.free_bytes = replica.free_bytes();
  own.log_write_ms = static_cast<std::uint64_t>(replica.log().write_ms());
  own.digests = digests_;
  own.figures = figures_;
  own.sent_at = static_cast<std::uint64_t>(std::max<MonotonicMs>(node_.now(), 1));
  own.wall_ms = static_cast<std::uint64_t>(node_.env.clock.wall_ms());
  own.cluster_time_ms = static_cast<std::uint64_t>(node_.cluster_time().value_or(0));
  own.has_wrong_clock = node_.hard_state.has_wrong_clock;
  own.preferred = node_.preferred;
  own.files_differ = !replica.difference().empty();
  own.damage = corrupt_file.empty() ? replica.difference() : corrupt_file + " is corrupt";
  if (replica.is_incomplete() && corrupt_file.empty()) own.damage.clear();
  own.guards_space = true;
  own.recoveries = node_.hard_state.recoveries;
  own.foreign = node_.peers.foreign();
  callbacks_.describe_role(&own);
  if (node_.consensus) {
    describe_consensus(&own);
  } else {
    for (const auto& [name, address] : node_.settings.nodes)
      own.members.all.push_back({0, name, address.text()});
  }
  return own;
}

void StatusExchange::describe_consensus(StatusHeartbeat* own) const {
  const Consensus& consensus = *node_.consensus;
  own->members = consensus.members();
  own->term = consensus.state().term;
  own->is_leader = consensus.is_leader();
  if (own->is_leader) own->lags = lags();
  // The followers' election timers keep running while heartbeats are withheld, so the echo of this
  // message must not extend the lease.
  if (consensus.withholds_heartbeats()) own->sent_at = 1;
  const Peer* leader = node_.leader_peer();
  if (leader != nullptr && leader->status.term == own->term) own->echo = leader->status.sent_at;
  for (const Member& member : own->members.all) {
    if (const Peer* peer = node_.peers.last_of(member.id))
      own->reached.push_back({member.id, peer->reached});
  }
}

std::vector<Lag> StatusExchange::lags() const {
  const replication::EntryLog& log = node_.replica.log();
  std::vector<Lag> all;
  for (const Member& member : node_.consensus->members().all) {
    const std::uint64_t matched = std::max(node_.consensus->matched(member.id), log.base().index);
    const MonotonicMs ms =
        matched < log.last().index ? node_.now() - log.at(matched + 1).received_at : 0;
    all.push_back({member.id, log.bytes_after(matched), static_cast<std::uint64_t>(ms)});
  }
  return all;
}

void StatusExchange::send() {
  constexpr MonotonicMs kIntervalMaxMs = 200;
  send_at_ = node_.now() + std::min(node_.settings.election_timeout_ms / 3, kIntervalMaxMs);
  node_.replica.measure_free_space();
  const StatusHeartbeat own = own_status();
  const std::string message = replication::encode(own);
  for (const std::string& target : targets(own)) node_.env.send_urgent(target, message);
  retain_log_for_peers(own);
}

std::set<std::string> StatusExchange::targets(const StatusHeartbeat& own) const {
  std::set<std::string> all;
  const auto add_others = [&](const Members& members) {
    for (const Member& member : members.all) {
      if (member.name == own.self.name) continue;
      all.insert(node_.target_of(member));
      // If both nodes have moved, only the configuration says where the other one is.
      if (node_.peers.find(member.id) == nullptr) all.insert(node_.configured_target_of(member));
    }
  };
  add_others(own.members);
  // The leader may have joined while this node was away, and may not know where this node is.
  for (const Peer* peer : node_.peers.all()) {
    if (peer->status.members.index > own.members.index) add_others(peer->status.members);
  }
  // All members that this node knows may have been replaced.
  if (!own.is_leader && node_.leader_peer() == nullptr && own.members.voters() > 1) {
    for (const auto& [name, address] : node_.settings.nodes) {
      if (name != own.self.name) all.insert(replication::Target{name, address.text()}.text());
    }
  }
  return all;
}

void StatusExchange::retain_log_for_peers(const StatusHeartbeat& own) {
  std::uint64_t retain_after = callbacks_.standbys_need_after();
  for (const Member& member : own.members.all) {
    // Silent members count too, because they may only be restarting.
    const Peer* peer = node_.peers.last_of(member.id);
    if (peer == nullptr && member.id != own.self.id) retain_after = own.base.index;
    if (peer != nullptr && peer->status.needs_after >= own.base.index)
      retain_after = std::min(retain_after, peer->status.needs_after);
  }
  node_.replica.retain_log_after(retain_after);
}

void StatusExchange::receive(const std::string& route, StatusHeartbeat heard) {
  const std::uint64_t sender = heard.self.id;
  if (sender == node_.hard_state.id || !is_from_this_cluster(route, heard)) return;
  if (node_.peers.is_duplicate(heard.self)) {
    return node_.peers.warn_once(
        fmt::format("node {} at {} is ignored until that node is silent at its previous address",
                    heard.self.name, heard.self.address));
  }
  const Member* member = node_.consensus ? node_.consensus->members().find(sender) : nullptr;
  const bool is_member = member != nullptr;
  const bool is_non_member = node_.consensus && !is_member;
  const std::string answer_to = is_member ? node_.target_of(*member) : route;
  if (is_member) node_.env.heard(answer_to, route);
  warn_about(heard, is_non_member);
  if (!callbacks_.accept(heard)) return;

  Consensus* consensus = node_.consensus.get();
  // A non-member gets no regular status, and the leader needs the echo at once for its lease.
  const bool wants_answer =
      !heard.is_answer && (is_non_member || (heard.is_leader && consensus != nullptr));
  const bool fetches_files = heard.fetches_files;
  const bool is_new_incarnation = node_.peers.note(route, std::move(heard));
  if (consensus != nullptr) {
    if (is_member) consensus->note_contact(sender);
    // The engine may believe that the sender needs compacted entries only because the sender's
    // acknowledgement of those entries was lost.
    if (!fetches_files) consensus->offer_log(sender);
    if (is_new_incarnation) consensus->probe(sender);
  }
  probe_address(*node_.peers.last_of(sender));
  if (wants_answer) answer(answer_to);
}

void StatusExchange::answer(const std::string& to) const {
  StatusHeartbeat own = own_status();
  own.is_answer = true;
  node_.env.send_urgent(to, replication::encode(own));
}

// The address in a node's own configuration may be a typo, or valid only behind a NAT. So it
// replaces the stored address only after the node has answered there.
void StatusExchange::probe_address(const Peer& peer) const {
  const Member& self = peer.status.self;
  const auto differs_in = [&self](const Members& members) {
    const Member* stored = members.find(self.id);
    return stored != nullptr && stored->address != self.address;
  };
  // The probes go on until the peer has stored its address, because a leader waits for one.
  if (differs_in(peer.status.members) ||
      (node_.consensus && differs_in(node_.consensus->members())))
    node_.env.send_urgent(self.target_at(self.address),
                          replication::encode(AddressProbe{self.id, self.address}));
}

void StatusExchange::receive(const std::string& route, AddressProbe probe) {
  if (probe.is_answer) return node_.peers.confirm_address(probe);
  if (probe.id != node_.hard_state.id || probe.address != node_.own_address()) return;
  node_.is_own_address_confirmed = true;
  probe.is_answer = true;
  node_.env.send_urgent(route, replication::encode(probe));
}

bool StatusExchange::is_from_this_cluster(const std::string& route, const StatusHeartbeat& heard) {
  if (heard.cluster != node_.settings.name) {
    node_.peers.warn_once(fmt::format("node {} at {} belongs to the cluster {}, and is ignored",
                                      heard.self.name, heard.self.address, heard.cluster));
    return false;
  }
  if (node_.cluster_id() != 0 && heard.cluster_id != 0 && heard.cluster_id != node_.cluster_id()) {
    callbacks_.foreign(heard);
    if (node_.hard_state.has_diverged) return false;
    node_.peers.note_foreign(heard.self);
    if (!heard.is_answer && !node_.hard_state.recoveries.empty()) answer(route);
    node_.peers.warn_once(
        fmt::format("node {} has the data of another cluster of this name, as after a recovery, "
                    "and is ignored. To add it, empty its data directory",
                    heard.self.name));
    return false;
  }
  return true;
}

void StatusExchange::warn_about(const StatusHeartbeat& heard, bool is_non_member) {
  PeerTable& peers = node_.peers;
  const std::string& sender = heard.self.name;
  if (is_non_member && heard.cluster_id == 0 && !heard.joins_by_itself &&
      node_.consensus->members().find(sender) != nullptr) {
    peers.warn_once(
        fmt::format("node {0} has come back without its data, and is refused. On another node, run "
                    "`leveret cluster remove {0} --yes`, then `leveret cluster add {0}`. Without a "
                    "majority, use `leveret cluster recover`",
                    sender));
  }
  const bool wants_to_join = node_.cluster_id() == 0 && heard.cluster_id != 0;
  if (wants_to_join && node_.has_own_data()) {
    peers.warn_once(
        "this node has a single broker's data, and cannot join a cluster that has other data; "
        "empty its data directory");
  } else if (wants_to_join && heard.members.find(node_.hard_state.id) == nullptr &&
             !node_.joins_by_itself) {
    peers.warn_once(fmt::format(
        "this node is not a member of the cluster; it waits for `leveret cluster add {}`",
        node_.settings.node));
  }
  if (node_.joins_by_itself && node_.consensus &&
      heard.members.index > node_.consensus->members().index &&
      heard.members.find(node_.hard_state.id) == nullptr)
    peers.warn_once("this node was removed or replaced. To join again, empty its data directory");
  if (heard.is_leader && heard.digests != digests_) {
    peers.warn_once(
        fmt::format("the configuration of the leader, {}, differs from this node's in: {}", sender,
                    fmt::join(differing_keys(digests_, heard.digests), ", ")));
  }
}

}  // namespace leveret::cluster
