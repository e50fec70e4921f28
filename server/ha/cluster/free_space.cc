#include "server/ha/cluster/free_space.h"

#include <algorithm>
#include <cstddef>
#include <fmt/format.h>
#include <functional>
#include <vector>

namespace leveret::cluster {

bool has_disk_alarm(const NodeContext& node, const StatusHeartbeat& heard) {
  return heard.is_full || heard.free_bytes < node.env.sizes.broker_reserve() + node.disk_limit;
}

bool has_disk_alarm(const NodeContext& node) {
  return node.replica.free_bytes() < node.env.sizes.broker_reserve() + node.disk_limit;
}

std::uint64_t free_bytes_of_majority(const NodeContext& node) {
  const Members& members = node.consensus->members();
  std::uint64_t most = UINT64_MAX;
  std::vector<std::uint64_t> all;
  for (const Member& member : members.all) {
    const Peer* peer = node.peers.find(member.id);
    if (peer == nullptr || !member.votes) continue;
    const StatusHeartbeat& heard = peer->status;
    if (heard.fetches_files && !heard.is_full) continue;
    // The entries that the node had not applied yet take space twice: in its log and in its files.
    const std::uint64_t pending =
        2 * std::min(node.replica.log().bytes_after(heard.applied), node.env.sizes.window);
    all.push_back(heard.is_full ? 0 : heard.free_bytes - std::min(heard.free_bytes, pending));
    if (!heard.guards_space) most = std::min(most, all.back());
  }
  const std::size_t needed = std::min(majority_of(members.voters()) - 1, all.size());
  if (needed == 0) return most;
  std::sort(all.begin(), all.end(), std::greater());
  return std::min(most, all[needed - 1]);
}

bool is_short_of_space_alone(const NodeContext& node) {
  if (!has_disk_alarm(node)) return false;
  // The logs of equal nodes differ in size by less than the reserve.
  const std::uint64_t enough = 2 * node.env.sizes.broker_reserve() + node.disk_limit;
  const Members& members = node.consensus->members();
  std::size_t with_space = 0;
  for (const Member& member : members.all) {
    const Peer* peer = member.votes ? node.peers.find(member.id) : nullptr;
    if (peer != nullptr && peer->status.is_eligible && peer->status.free_bytes >= enough)
      ++with_space;
  }
  return with_space >= majority_of(members.voters());
}

void warn_about_full_followers(NodeContext& node) {
  for (const Member& member : node.consensus->members().all) {
    const Peer* peer = node.peers.find(member.id);
    if (peer == nullptr || !has_disk_alarm(node, peer->status)) continue;
    node.peers.warn_once(
        fmt::format("disk alarm on node {}: publishers are blocked whenever the majority needs "
                    "that node. Free disk space there",
                    member.name));
  }
}

bool may_pause_when_full(const NodeContext& node) {
  if (node.consensus->is_leader()) return false;
  const Members& members = node.consensus->members();
  std::size_t with_space = 0;
  for (const Member& member : members.all) {
    const Peer* peer = node.peers.find(member.id);
    if (peer == nullptr || !member.votes) continue;
    const StatusHeartbeat& heard = peer->status;
    // The others have continued without this node, so its last bytes would not be enough.
    if (heard.applied > node.replica.log().last().index) return true;
    if (!heard.fetches_files && !has_disk_alarm(node, heard)) ++with_space;
  }
  return with_space >= majority_of(members.voters());
}

}  // namespace leveret::cluster
