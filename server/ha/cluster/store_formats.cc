#include "server/ha/cluster/store_formats.h"

#include <algorithm>
#include <utility>

#include "queue/store/records/record.h"

namespace leveret::cluster {
namespace {

// A node that has just started does not know its standbys yet. So its report can lower the stored
// format, but raises it only once it is certain.
std::uint32_t next_format(const Member& member, std::uint32_t certain, std::uint32_t known) {
  return member.store_format == 0 ? known : std::min(std::max(member.store_format, certain), known);
}

}  // namespace

std::uint32_t format_of(const Member& member, const StatusHeartbeat* heard) {
  if (heard == nullptr) return member.store_format;
  // An earlier release reports only the certain one.
  return next_format(member, heard->store_format,
                     std::max(heard->store_format, heard->known_format));
}

std::uint32_t common_format(const NodeContext& node) {
  std::uint32_t least = node.store_format;
  for (const Member& member : node.consensus->members().all) {
    if (member.id == node.hard_state.id) continue;
    const Peer* last = node.peers.last_of(member.id);
    least = std::min(least, format_of(member, last == nullptr ? nullptr : &last->status));
    if (const Peer* live = node.peers.find(member.id))
      least = std::min(least, live->status.store_format);
  }
  return std::max(least, queue::store::kFirstFormat);
}

bool update_formats(const NodeContext& node, std::vector<Member>* members) {
  bool has_changed = false;
  for (Member& member : *members) {
    const Peer* peer = node.peers.find(member.id);
    const std::uint32_t format = member.id == node.hard_state.id
                                     ? next_format(member, node.store_format, node.known_format)
                                     : format_of(member, peer == nullptr ? nullptr : &peer->status);
    has_changed |= std::exchange(member.store_format, format) != format;
  }
  return has_changed;
}

}  // namespace leveret::cluster
