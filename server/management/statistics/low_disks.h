#pragma once

#include <cstdint>
#include <vector>

#include "server/core/alarms/alarms.h"
#include "server/ha/replication/status.h"

namespace leveret::server {

// Finds the nodes that have less than `limit` bytes free, the fullest first. `least_free` is what
// the leader's store reports, which is the free space of the fullest voter minus the reserve. The
// fullest voter is always in the result. Without a cluster the result is empty.
std::vector<LowDisk> find_low_disks(const replication::Status& status, std::uint64_t least_free,
                                    std::uint64_t limit);

}  // namespace leveret::server
