#pragma once

#include <string>

#include "server/ha/cluster/node_context.h"
#include "server/ha/replication/controls.h"

// The leader's rules for choosing a successor and for changing the members. Every function requires
// that the node has a Consensus.

namespace leveret::cluster {

// True if that other member is reachable, is eligible to lead, and has nearly all of the log. It
// must have no disk alarm, unless this node has one too.
bool is_up_to_date(const NodeContext& node, const Member& member);
// Returns the up-to-date voter with the longest log, or null if there is none. A `name` that is not
// empty restricts the choice to that node. Nodes without a disk alarm come first.
const Member* find_successor(const NodeContext& node, const std::string& name);
// The same if this node has a disk alarm and the successor has none. Otherwise null.
const Member* find_successor_with_space(const NodeContext& node);
// True if this node has waited for its disk much longer than the successor would.
bool disk_hangs_beside(const NodeContext& node, const Member& successor);

// The remaining functions propose at most one membership change. They require that the node may
// propose, and that no other change is in progress.

// These two return the reason for refusing the command, or an empty string.
std::string add_member(NodeContext& node, const replication::Command& command);
std::string remove_member(NodeContext& node, const replication::Command& command);
// Stores new formats or a new address, or makes a learner that has caught up a voter. Otherwise it
// admits a node that joins by itself.
void update_members(NodeContext& node);

}  // namespace leveret::cluster
