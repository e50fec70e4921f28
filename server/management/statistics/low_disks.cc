#include "server/management/statistics/low_disks.h"

#include <algorithm>

namespace leveret::server {

std::vector<LowDisk> find_low_disks(const replication::Status& status, std::uint64_t least_free,
                                    std::uint64_t limit) {
  std::vector<LowDisk> disks;
  for (const replication::PeerStatus& peer : status.peers) {
    // The leader counts the same nodes when it computes the free space.
    if (peer.votes && !peer.fetches_files && peer.free_bytes)
      disks.push_back({peer.name, *peer.free_bytes});
  }
  if (disks.empty()) return disks;
  std::stable_sort(disks.begin(), disks.end(),
                   [](const LowDisk& a, const LowDisk& b) { return a.free < b.free; });
  const std::uint64_t reserve = disks.front().free - std::min(disks.front().free, least_free);
  for (LowDisk& disk : disks) disk.free -= reserve;
  const auto has_room = [limit](const LowDisk& disk) { return disk.free >= limit; };
  disks.erase(std::find_if(disks.begin() + 1, disks.end(), has_room), disks.end());
  return disks;
}

}  // namespace leveret::server
