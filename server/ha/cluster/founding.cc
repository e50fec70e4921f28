#include "server/ha/cluster/founding.h"

#include <algorithm>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <vector>

#include "queue/store/recovery/recovery.h"
#include "queue/stream/survey.h"
#include "server/ha/cluster/hard_state.h"
#include "server/ha/replication/replica.h"

namespace leveret::cluster {

using replication::must, replication::ReplicaError;

namespace {

void explain_wait(const StatusHeartbeat& own, PeerTable& peers) {
  // Nodes that start together find each other in this time.
  constexpr std::uint64_t kQuietMs = 2000;
  if (own.uptime_ms < kQuietMs) return;
  const std::vector<const Peer*> heard = peers.all();
  if (std::ranges::any_of(heard, [](const Peer* it) { return it->status.cluster_id != 0; })) {
    const auto admits = [&own](const Peer* it) {
      return it->status.is_leader || it->status.members.find(own.self.id) != nullptr;
    };
    if (!own.joins_by_itself || own.has_data || std::ranges::any_of(heard, admits)) return;
    return peers.warn_once(
        "this node waits until the cluster has a leader that adds it. If most members have lost "
        "their data, stop a remaining one and run `leveret cluster recover --from-this-node` "
        "there");
  }
  std::vector<std::string> absent;
  for (const Member& member : own.members.all) {
    if (member.name != own.self.name && peers.find_unjoined(member.name) == nullptr)
      absent.push_back(member.address);
  }
  if (absent.empty()) return;
  peers.warn_once(fmt::format(
      "a new cluster needs all of its nodes, and this one waits for {}. Such a node may be "
      "stopped, be unreachable, or have another {}",
      fmt::join(absent, ", "),
      own.joins_by_itself
          ? "Erlang cookie. It may also still run RabbitMQ, or be a separate broker with data; see "
            "its log. Pods need podManagementPolicy: Parallel, and DNS names before they are ready"
          : "secret"));
}

}  // namespace

std::optional<Members> first_members(const StatusHeartbeat& own, PeerTable& peers) {
  explain_wait(own, peers);
  for (const Peer* peer : peers.all()) {
    if (peer->status.cluster_id != 0) return std::nullopt;
  }
  Members members = own.members;
  std::vector<std::string> with_data;
  for (Member& member : members.all) {
    const Peer* peer = peers.find_unjoined(member.name);
    if (peer == nullptr && member.name != own.self.name) return std::nullopt;
    const StatusHeartbeat& status = member.name == own.self.name ? own : peer->status;
    if (status.members.all != own.members.all) {
      peers.warn_once(
          fmt::format("no cluster is founded while node {} has other cluster.nodes than this one",
                      member.name));
      return std::nullopt;
    }
    member.id = status.self.id;
    member.votes = true;
    if (status.has_data) with_data.push_back(member.name);
  }
  if (with_data.size() > 1) {
    peers.warn_once(
        fmt::format("no cluster is founded while more than one node has data: {}; empty the data "
                    "directories of all but one",
                    fmt::join(with_data, ", ")));
    return std::nullopt;
  }
  if ((with_data.empty() ? members.all.front().name : with_data.front()) != own.self.name)
    return std::nullopt;
  members.index = 1;
  return members;
}

void found_cluster(replication::Disk& disk, const Members& members,
                   const std::function<std::uint64_t()>& random) {
  // In a cluster, a torn record at the end of a file counts as damage. So the traces of a single
  // broker's crash are repaired first.
  queue::store::Segments segments(disk, random);
  const auto found =
      must(queue::store::recover(disk, segments, {.read_interleaved = false, .progress = nullptr}));
  if (found.refusal) throw ReplicaError(*found.refusal);
  must(queue::stream::survey_streams(disk, /*mend=*/true));
  replication::begin_replica(disk, {random() | 1, {1, 1}, 1, replication::encode(members)});
}

std::string recover_from(replication::Disk& disk,
                         const std::optional<config::ClusterSettings>& settings,
                         const std::function<std::uint64_t()>& random) {
  const std::optional<HardState> former = HardState::read(disk);
  if (!former || !replication::is_replica(disk))
    throw ReplicaError("does not belong to a cluster node");
  const replication::AppliedLog log = replication::apply_entire_log(disk);
  replication::end_replica(disk);
  std::string report = fmt::format(
      "This node had the log up to entry {} of term {}{}.\n"
      "What the others have confirmed beyond that, while it was behind or away, is lost.\n"
      "Messages that were never confirmed, and some that were acknowledged, may be there.\n",
      log.reached.log_id.index, log.reached.log_id.term,
      log.had_lost_entries ? ", and later entries were lost through damage" : "");
  if (!log.difference.empty())
    report += "Warning: its files are damaged, and data may be missing: " + log.difference + ".\n";
  if (!settings) return report + "The directory is now that of a single broker.\n";
  HardState hard_state{random() | 1, settings->node};
  hard_state.recoveries = former->recoveries;
  const Members members = replication::decode<Members>(log.reached.members).value_or(Members());
  if (const Member* survivor = members.find(former->id))
    hard_state.recoveries.push_back({log.reached.cluster_id, *survivor});
  hard_state.write(disk);
  found_cluster(
      disk,
      {1, {{hard_state.id, hard_state.name, settings->nodes.at(hard_state.name).text(), true}}},
      random);
  return report +
         "It is now the only member. Start it, start the others with empty data directories, "
         "and\n`leveret cluster add` each. Former members that reach it with their old data "
         "stop.\n";
}

}  // namespace leveret::cluster
