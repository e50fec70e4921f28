#include "server/ha/cluster/membership.h"

#include <fmt/format.h>
#include <tuple>
#include <utility>
#include <vector>

#include "server/ha/cluster/free_space.h"
#include "server/ha/cluster/store_formats.h"
#include "server/runtime/process/log_area.h"

namespace leveret::cluster {
namespace {

void propose_members(NodeContext& node, std::vector<Member> all) {
  update_formats(node, &all);
  const LoggedMembers members{{node.replica.log().last().index + 1, std::move(all)}};
  node.consensus->propose({{},
                           replication::Entry::Type::kMembers,
                           replication::make_payload(replication::encode(members))});
}

// A node that has lost its data has a new id. Its former self is removed first, which only a
// majority without it can commit, so no committed entry depends on the lost disk.
void admit_new_node(NodeContext& node) {
  for (const Peer* peer : node.peers.all()) {
    const StatusHeartbeat& heard = peer->status;
    if (!heard.joins_by_itself || heard.cluster_id != 0 || heard.has_data || heard.is_leaving)
      continue;
    const Member* former = node.consensus->members().find(heard.self.name);
    if (former != nullptr &&
        (former->id == node.hard_state.id || node.peers.find(former->id) != nullptr))
      continue;
    const bool replaces = former != nullptr;
    const replication::Command command{.name = heard.self.name, .forced = true};
    const std::string refusal = replaces ? remove_member(node, command) : add_member(node, command);
    if (refusal.empty()) {
      if (replaces)
        node.peers.warn_once(fmt::format(
            "node {} has come back without its data, and joins as a new member", command.name));
      return;
    }
    node.peers.warn_once(fmt::format("node {} cannot join yet: {}", command.name, refusal));
  }
}

}  // namespace

bool is_up_to_date(const NodeContext& node, const Member& member) {
  const Peer* peer = node.peers.find(member.id);
  if (peer == nullptr || !peer->status.is_eligible || node.is_too_old(peer->status)) return false;
  if (has_disk_alarm(node, peer->status) && !has_disk_alarm(node)) return false;
  const replication::EntryLog& log = node.replica.log();
  const std::uint64_t matched = node.consensus->matched(member.id);
  return matched >= log.base().index && log.bytes_after(matched) <= node.env.sizes.window;
}

const Member* find_successor(const NodeContext& node, const std::string& name) {
  const Consensus& consensus = *node.consensus;
  const auto rank = [&](const Member& member) {
    const Peer& peer = *node.peers.last_of(member.id);
    // In a rolling restart, the node that was started last will not stop again.
    const MonotonicMs started_at =
        peer.status.uptime_ms == 0
            ? INT64_MIN
            : peer.status_at -
                  static_cast<MonotonicMs>(peer.status.uptime_ms % (std::uint64_t{1} << 48));
    return std::tuple(!has_disk_alarm(node, peer.status), consensus.matched(member.id), started_at);
  };
  const Member* best = nullptr;
  for (const Member& member : consensus.members().all) {
    if (!member.votes || !is_up_to_date(node, member)) continue;
    if (!name.empty() && member.name != name) continue;
    if (best == nullptr || rank(member) > rank(*best)) best = &member;
  }
  return best;
}

const Member* find_successor_with_space(const NodeContext& node) {
  const Member* successor = has_disk_alarm(node) ? find_successor(node, "") : nullptr;
  if (successor == nullptr) return nullptr;
  return has_disk_alarm(node, node.peers.last_of(successor->id)->status) ? nullptr : successor;
}

bool disk_hangs_beside(const NodeContext& node, const Member& successor) {
  constexpr MonotonicMs kSlowLogMs = 2000;
  constexpr MonotonicMs kSlowFilesMs = 10'000;
  // One write of the log takes from one sync to this many.
  constexpr MonotonicMs kSyncsMax = 8;
  const std::uint64_t usual_ms = node.peers.last_of(successor.id)->status.log_write_ms;
  const auto exceeds = [usual_ms](MonotonicMs busy_ms, MonotonicMs limit_ms) {
    return busy_ms > limit_ms && std::cmp_greater(busy_ms / kSyncsMax, usual_ms);
  };
  const replication::EntryLog& log = node.replica.log();
  // If the successor has not stored more than this node, its disk is no faster.
  return (exceeds(log.busy_for(), kSlowLogMs) &&
          node.consensus->matched(successor.id) > log.durable()) ||
         exceeds(node.replica.busy_for(), kSlowFilesMs);
}

std::string add_member(NodeContext& node, const replication::Command& command) {
  Members members = node.consensus->members();
  if (members.find(command.name) != nullptr)
    return "node " + command.name +
           " is a member already; one that has lost its data has to be removed first";
  if (members.all.size() >= config::kNodesMax)
    return fmt::format("a cluster has {} nodes at most", config::kNodesMax);
  const Peer* peer = node.peers.find_unjoined(command.name);
  if (peer == nullptr)
    return "no new node " + command.name +
           " has connected: start it with an empty data directory, this cluster's name and secret, "
           "and "
           "these members under cluster.nodes";
  if (node.is_too_old(peer->status))
    return "node " + command.name + " runs a release that cannot read the data; upgrade it";
  if (peer->status.has_data)
    return "node " + command.name + " has data of its own; empty its data directory";
  const auto address = config::PeerAddress::parse(
      command.address.empty() ? peer->status.self.address : command.address);
  if (!address || address->port == 0) return "the address is not HOST or HOST:PORT";
  for (const Member& member : members.all) {
    if (member.address == address->text()) return "node " + member.name + " has that address";
  }
  members.all.push_back({peer->status.self.id, command.name, address->text()});
  propose_members(node, std::move(members.all));
  return "";
}

std::string remove_member(NodeContext& node, const replication::Command& command) {
  const Member* leaving = node.consensus->members().find(command.name);
  if (leaving == nullptr) return "node " + command.name + " is not a member";
  Members rest = node.consensus->members();
  std::erase(rest.all, *leaving);
  std::size_t available = 0;
  for (const Member& member : rest.all) {
    if (member.votes && (member.id == node.hard_state.id || is_up_to_date(node, member)))
      ++available;
  }
  if (available < majority_of(rest.voters())) return "the remaining nodes would have no majority";
  if (leaving->votes && available == majority_of(rest.voters()) && !command.forced)
    return "the remaining nodes could not survive another failure. Add a node first, or repeat the "
           "command with --yes, as is needed to replace a node under the same name";
  if (leaving->id == node.hard_state.id) return "node " + command.name + " leads; hand over first";
  propose_members(node, std::move(rest.all));
  return "";
}

void update_members(NodeContext& node) {
  std::vector<Member> all = node.consensus->members().all;
  for (Member& member : all) {
    const bool uses_own =
        member.id == node.hard_state.id && (node.is_own_address_confirmed || all.size() == 1);
    const std::string address = uses_own ? node.own_address() : node.address_of(member);
    if (address != member.address) {
      server::log_of(config::LogArea::kCluster)
          .info("node {} has moved from {} to {}", member.name, member.address, address);
      member.address = address;
    } else if (!member.votes && is_up_to_date(node, member)) {
      member.votes = true;
    } else {
      continue;
    }
    propose_members(node, all);
    return;
  }
  if (update_formats(node, &all)) return propose_members(node, all);
  admit_new_node(node);
}

}  // namespace leveret::cluster
