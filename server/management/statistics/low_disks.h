#pragma once

#include <cstdint>
#include <vector>

#include "server/core/alarms/alarms.h"
#include "server/ha/replication/status.h"

namespace leveret::server {

// The free space of a member without the reserve for the log.
LowDisk usable_space(const replication::Status& status, const replication::PeerStatus& peer);

// Finds the voters that have less than `limit` bytes of usable space, the fullest first. The
// fullest voter is always in the result, with no more than `least_free`, which is what the leader's
// store reports. Without a cluster the result is empty.
std::vector<LowDisk> find_low_disks(const replication::Status& status, std::uint64_t least_free,
                                    std::uint64_t limit);

// Adds the followers with a disk alarm to `low_disks`. They do not set `disk_low`, which says that
// publishers are blocked.
void add_full_followers(const replication::Status& status, Alarms::State* alarms);

}  // namespace leveret::server
