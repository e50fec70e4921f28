#include "server/ha/cluster/file_repair.h"

#include <algorithm>

namespace leveret::cluster {

FileRepair::FileRepair(NodeContext& node, std::function<void()> installed)
    : node_(node),
      catch_up_(node.env, node.replica, node.hard_state,
                {[this](const auto& snapshot) { return is_acceptable(snapshot); },
                 std::move(installed), [this] { return has_healthy_peer(); }}),
      audit_(node.env, node.replica, [this] { return witnesses(); }),
      repairable_at_(node.now()) {}

void FileRepair::tick(bool files_in_use) {
  std::vector<std::string> sources;
  if (!files_in_use && needs_snapshot()) sources = snapshot_sources();
  const std::size_t nodes =
      node_.consensus ? node_.consensus->members().all.size() : node_.settings.nodes.size();
  catch_up_.tick(sources, nodes - 1);
  handle_missing_sources(!sources.empty(), files_in_use);
  if (!catch_up_.is_active()) audit_.tick();
}

void FileRepair::receive(std::string_view message) {
  if (!audit_.receive(message)) catch_up_.receive(message);
}

bool FileRepair::needs_snapshot() const {
  if (node_.has_own_data()) return false;
  const Peer* leader = node_.leader_peer();
  const replication::EntryLog& log = node_.replica.log();
  const bool is_behind_leaders_log = leader != nullptr &&
                                     leader->status.base.index > log.base().index &&
                                     !log.has(leader->status.base);
  // The cluster's files may have shrunk, while the entries that lead there do not fit on the disk.
  const bool is_stuck = leader != nullptr && node_.replica.is_full() &&
                        leader->status.applied > node_.replica.applied().log_id.index;
  return !node_.replica.exists() || is_behind_leaders_log || is_stuck || node_.has_bad_files() ||
         catch_up_.snapshot_index().has_value();
}

std::vector<std::string> FileRepair::snapshot_sources() const {
  std::vector<std::string> addresses;
  for (const Peer* peer : node_.peers.all()) {
    const StatusHeartbeat& heard = peer->status;
    const Member* member = heard.members.find(heard.self.id);
    if (heard.cluster_id == 0 || heard.files_differ || member == nullptr ||
        heard.members.find(node_.hard_state.id) == nullptr)
      continue;
    // Followers are asked first, because the leader is busy with clients. A full one has old files.
    addresses.insert(heard.is_leader || heard.is_full ? addresses.end() : addresses.begin(),
                     node_.target_of(*member));
  }
  return addresses;
}

bool FileRepair::is_acceptable(const replication::Checkpoint& snapshot) const {
  const auto members = replication::decode<Members>(snapshot.members);
  if (!members || members->find(node_.hard_state.id) == nullptr) return false;
  if (!node_.replica.exists()) return true;
  const replication::EntryLog& log = node_.replica.log();
  if (snapshot.cluster_id != node_.cluster_id() || snapshot.log_id.index < log.base().index)
    return false;
  if (node_.replica.is_full() && snapshot.log_id.index > node_.replica.applied().log_id.index)
    return true;
  // A node with valid files gains nothing from a snapshot that its own log reaches.
  return node_.has_bad_files() || !log.has(snapshot.log_id);
}

// Nodes that repair each other must not all delete their files.
bool FileRepair::has_healthy_peer() const {
  const std::vector<const Peer*> peers = node_.peers.all();
  return std::any_of(peers.begin(), peers.end(), [this](const Peer* peer) {
    const StatusHeartbeat& heard = peer->status;
    return !heard.fetches_files && heard.damage.empty() &&
           heard.applied >= node_.replica.log().base().index;
  });
}

replication::Audit::Witnesses FileRepair::witnesses() const {
  if (!node_.consensus) return {};
  const Members& members = node_.consensus->members();
  replication::Audit::Witnesses found{{}, majority_of(members.voters())};
  for (const Member& member : members.all) {
    const Peer* peer = node_.peers.find(member.id);
    if (member.votes && peer != nullptr && !peer->status.files_differ &&
        !peer->status.fetches_files)
      found.addresses.push_back(node_.target_of(member));
  }
  return found;
}

// CatchUp fetches the files if any node has them. This function handles the other cases.
void FileRepair::handle_missing_sources(bool has_sources, bool files_in_use) {
  constexpr MonotonicMs kWarnAfterMs = 5000;
  const bool differs = !node_.replica.difference().empty();
  if (!differs || has_sources) repairable_at_ = node_.now();
  if (!node_.consensus) return;
  if (node_.replica.is_incomplete()) {
    if (node_.now() - repairable_at_ < kWarnAfterMs) return;
    node_.peers.warn_once(
        "the files of this node are incomplete, so it waits for a node with valid files");
  } else if (node_.consensus->members().all.size() == 1) {
    if (!node_.hard_state.damaged.empty()) catch_up_.give_up_repair();
    if (!differs || files_in_use) return;
    node_.peers.warn_once(
        "this node is the only member, so it continues with its files as they are");
    node_.replica.accept_files();
  } else if (node_.now() - repairable_at_ >= kWarnAfterMs) {
    node_.peers.warn_once(
        "no reachable node has valid files, so this node waits. If no such node will return, stop "
        "this node and run `leveret cluster recover --from-this-node` to accept its files");
  }
}

}  // namespace leveret::cluster
