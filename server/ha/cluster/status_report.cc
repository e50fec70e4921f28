#include "server/ha/cluster/status_report.h"

#include <algorithm>
#include <map>
#include <string>
#include <vector>

#include "server/ha/cluster/free_space.h"
#include "server/ha/cluster/store_formats.h"

namespace leveret::cluster {
namespace {

// Returns the newest list of members that this node has, or that another node has sent.
Members newest_members(const NodeContext& node, const StatusHeartbeat& own) {
  const Members* newest = &own.members;
  for (const Peer* peer : node.peers.all()) {
    if (peer->status.cluster_id != 0 && peer->status.members.index > newest->index)
      newest = &peer->status.members;
  }
  return *newest;
}

const char* role_name(const NodeContext& node, const Member& member, bool is_self, bool is_leader) {
  if (is_self && node.consensus && node.consensus->state().is_candidate) return "candidate";
  if (member.id == 0 || (is_self && !node.consensus)) return "joining";
  if (is_leader) return "leader";
  return member.votes ? "follower" : "learner";
}

replication::PeerStatus describe_member(const NodeContext& node, const Member& member,
                                        const StatusHeartbeat& own) {
  const bool is_self =
      member.name == own.self.name && (member.id == own.self.id || !node.consensus);
  const Peer* peer =
      member.id != 0 ? node.peers.find(member.id) : node.peers.find_unjoined(member.name);
  const StatusHeartbeat* heard = peer == nullptr ? nullptr : &peer->status;
  if (is_self) heard = &own;
  const bool is_leader = node.consensus ? node.consensus->state().leader == member.id
                                        : heard != nullptr && heard->is_leader;
  replication::PeerStatus row{member.name, member.address,
                              role_name(node, member, is_self, is_leader), member.votes,
                              /*reachable=*/heard != nullptr};
  // Only the leader knows the lags. Without a leader, this node's own status has none.
  const Peer* leader = node.leader_peer();
  const StatusHeartbeat& reference = leader == nullptr ? own : leader->status;
  for (const Lag& lag : reference.lags) {
    if (lag.id != member.id) continue;
    row.bytes_behind = lag.bytes;
    row.ms_behind = static_cast<std::int64_t>(lag.ms);
  }
  if (const std::uint32_t format = format_of(member, heard)) row.max_store_format = format;
  if (heard == nullptr) {
    row.has_lost_data = node.peers.find_unjoined(member.name) != nullptr;
    return row;
  }
  if (peer != nullptr && heard->self.address != node.address_of(member) &&
      !node.peers.is_probing(*peer))
    row.failing_address = heard->self.address;
  // The leader stores its own address as soon as another node has reached it there.
  if (is_self && own.is_serving && own.self.address != member.address &&
      !node.is_own_address_confirmed)
    row.failing_address = own.self.address;
  const auto wall_ms =
      is_self ? std::optional(node.env.clock.wall_ms()) : peer->wall_clock.at(node.now());
  if (const auto time = node.cluster_time(); time && wall_ms) row.clock_skew_ms = *wall_ms - *time;
  row.has_disk_alarm = has_disk_alarm(node, *heard);
  row.fetches_files = heard->fetches_files;
  row.version = heard->version;
  row.figures = heard->figures;
  if (heard->free_bytes != UINT64_MAX) row.free_bytes = heard->free_bytes;
  if (reference.is_leader) row.differing_keys = differing_keys(reference.digests, heard->digests);
  row.damage = heard->damage;
  row.is_too_old = node.is_too_old(*heard);
  // Under load every follower is slightly behind. One that lags more than this would delay confirms
  // if the majority needed it.
  constexpr MonotonicMs kLagMaxMs = 500;
  const MonotonicMs election_timeout_ms = node.settings.election_timeout_ms;
  const bool keeps_up = row.ms_behind <= std::max(kLagMaxMs, election_timeout_ms) &&
                        row.bytes_behind <= node.env.sizes.window &&
                        heard->applied >= reference.base.index;
  const bool answers = is_self || node.now() - peer->heard_at <= election_timeout_ms;
  row.is_current = answers && !row.is_too_old && !heard->is_leaving && reference.is_leader &&
                   (is_leader || (heard->is_eligible && keeps_up));
  return row;
}

// The age of the missing entries does not count, because a slow disk would make it flap.
const char* why_unready(const NodeContext& node, const replication::PeerStatus& row,
                        const StatusHeartbeat& own, const StatusHeartbeat& leader) {
  if (row.is_too_old) return "its release cannot read the data";
  // If the leader has an alarm too, another node would be no better.
  if (own.is_full || own.free_bytes < node.env.sizes.follower_reserve() ||
      (row.has_disk_alarm && !has_disk_alarm(node, leader)))
    return "it is short of disk space";
  if (row.fetches_files) return "it is fetching the data files";
  if (!row.damage.empty()) return "its files are damaged";
  if (own.is_leaving) return "it is stopping";
  const bool has_caught_up = row.votes && own.is_eligible && own.applied >= leader.base.index &&
                             row.bytes_behind <= node.env.sizes.window;
  return has_caught_up ? "" : "it is catching up";
}

std::vector<replication::Outsider> find_outsiders(const NodeContext& node,
                                                  const StatusHeartbeat& own) {
  std::vector<replication::Outsider> outsiders;
  std::map<std::string, std::string> foreign;  // names by address
  for (const Member& it : own.foreign) foreign[it.address] = it.name;
  for (const Peer* peer : node.peers.all()) {
    const StatusHeartbeat& heard = peer->status;
    for (const Member& it : heard.foreign) foreign[it.address] = it.name;
    if (heard.cluster_id == 0 && own.members.find(heard.self.name) == nullptr)
      outsiders.push_back({heard.self.name, heard.self.address});
  }
  for (const auto& [address, name] : foreign)
    outsiders.push_back({name, address, /*has_other_data=*/true});
  return outsiders;
}

}  // namespace

replication::Status make_status_report(const NodeContext& node, const StatusHeartbeat& own) {
  replication::Status report;
  report.cluster = node.settings.name;
  report.node = node.settings.node;
  report.role = "joining";
  report.term = own.term;
  report.log_bytes = node.replica.log().bytes_after(0);
  report.preferred = node.preferred;
  if (node.needed_format != 0) report.store_format = node.needed_format;
  report.reserve_bytes = node.env.sizes.broker_reserve();
  // A node that is not a member yet shows the cluster as the members describe it.
  const Members newest = newest_members(node, own);
  Members members = node.consensus ? own.members : newest;
  if (!node.consensus && members.find(own.self.name) == nullptr) members.all.push_back(own.self);
  for (const Member& member : members.all) {
    const auto& row = report.peers.emplace_back(describe_member(node, member, own));
    if (row.role == "leader") report.leader = member.name;
    if (member.id != own.self.id) continue;
    report.role = row.role;
    if (const Peer* leader = node.leader_peer())
      report.unready = why_unready(node, row, own, leader->status);
  }
  if (node.consensus) {
    report.outsiders = find_outsiders(node, own);
    report.commit = node.consensus->state().commit;
    // A removed node may never receive the entry that removes it, so the others' lists count too.
    if (newest.find(own.self.id) == nullptr) report.role = "removed";
  }
  return report;
}

}  // namespace leveret::cluster
