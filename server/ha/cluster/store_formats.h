#pragma once

#include <cstdint>
#include <vector>

#include "server/ha/cluster/node_context.h"

// Which store format the cluster may write. The log has the format of each member, so a member that
// is down holds back only what it could not read. Every function requires a Consensus.

namespace leveret::cluster {

// The newest format that the member allows. `heard` is its last status, and may be null.
std::uint32_t format_of(const Member& member, const StatusHeartbeat* heard);
// The newest format that all members allow now.
std::uint32_t common_format(const NodeContext& node);
// Enters the formats that the members have reported. Returns true if one has changed.
bool update_formats(const NodeContext& node, std::vector<Member>* members);

}  // namespace leveret::cluster
