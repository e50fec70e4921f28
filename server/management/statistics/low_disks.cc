#include "server/management/statistics/low_disks.h"

#include <algorithm>

namespace leveret::server {

LowDisk usable_space(const replication::Status& status, const replication::PeerStatus& peer) {
  const std::uint64_t free = peer.free_bytes.value_or(UINT64_MAX);
  return {peer.name, free - std::min(free, status.reserve_bytes)};
}

std::vector<LowDisk> find_low_disks(const replication::Status& status, std::uint64_t least_free,
                                    std::uint64_t limit) {
  std::vector<LowDisk> disks;
  for (const replication::PeerStatus& peer : status.peers) {
    // The leader counts the same nodes when it computes the free space.
    if (peer.votes && (!peer.fetches_files || peer.has_disk_alarm) && peer.free_bytes)
      disks.push_back(usable_space(status, peer));
  }
  if (disks.empty()) return disks;
  std::stable_sort(disks.begin(), disks.end(),
                   [](const LowDisk& a, const LowDisk& b) { return a.free < b.free; });
  disks.front().free = std::min(disks.front().free, least_free);
  const auto has_room = [limit](const LowDisk& disk) { return disk.free >= limit; };
  disks.erase(std::find_if(disks.begin() + 1, disks.end(), has_room), disks.end());
  return disks;
}

void add_full_followers(const replication::Status& status, Alarms::State* alarms) {
  std::vector<LowDisk>& disks = alarms->low_disks;
  // An empty list then stands for this node, whose alarm must stay visible.
  if (alarms->disk_low && disks.empty()) return;
  for (const replication::PeerStatus& peer : status.peers) {
    const auto is_same = [&peer](const LowDisk& disk) { return disk.node == peer.name; };
    if (peer.has_disk_alarm && peer.name != status.node &&
        std::none_of(disks.begin(), disks.end(), is_same))
      disks.push_back(usable_space(status, peer));
  }
}

}  // namespace leveret::server
