#include "server/ha/cluster/history_check.h"

#include <algorithm>
#include <fmt/format.h>

#include "server/runtime/process/log_area.h"

namespace leveret::cluster {

// Returns true if both nodes have applied an entry with the same index, and the entries differ.
bool HistoryCheck::contradicts(const StatusHeartbeat& heard) const {
  const replication::EntryLog& log = node_.replica.log();
  if (heard.applied_fingerprint == 0 || heard.applied <= log.base().index ||
      heard.applied > std::min(node_.replica.applied().log_id.index, log.last().index))
    return false;
  const replication::LoggedEntry& own = log.at(heard.applied);
  return own.entry.log_id.term != heard.applied_term ||
         own.fingerprint != heard.applied_fingerprint;
}

bool HistoryCheck::is_outvoted_after(const StatusHeartbeat& heard) {
  if (!node_.consensus || heard.cluster_id == 0) return false;
  const auto known = diverged_.find(heard.self.id);
  if (known != diverged_.end() && known->second != heard.incarnation) diverged_.erase(known);
  // Only the node that has applied more can compare the entries, so it reports to the other one.
  const bool is_reported =
      std::count(heard.diverged.begin(), heard.diverged.end(), node_.replica.incarnation()) > 0;
  if (!is_reported && !contradicts(heard)) return false;
  diverged_[heard.self.id] = heard.incarnation;
  node_.peers.warn_once(fmt::format(
      "node {} has committed other changes than this node, and is ignored", heard.self.name));
  const Members& members = node_.consensus->members();
  std::size_t disagreeing = 0;
  for (const Member& member : members.all) {
    if (member.votes && has_diverged(member.id)) ++disagreeing;
  }
  return disagreeing >= majority_of(members.voters());
}

void HistoryCheck::detect_restore(const StatusHeartbeat& heard) {
  if (!node_.consensus || heard.cluster_id == 0) return;
  replication::EntryLog& log = node_.replica.log();
  for (const Reached& reached : heard.reached) {
    if (reached.id != node_.hard_state.id || reached.log_id <= log.lost().value_or(log.last()))
      continue;
    server::log_of(config::LogArea::kCluster)
        .error(
            "the log of this node ends at entry {}, but node {} knows that it once had entry {}. "
            "The data directory may have been restored from a snapshot. This node does not lead "
            "until it has caught up",
            log.last().index, heard.self.name, reached.log_id.index);
    log.note_lost(reached.log_id);
  }
}

// A copy of a member's directory may have been recovered for a test. Such a cluster is not at a
// member's address, so it is never asked. If it is, because the member has moved or was replaced,
// the survivor that it names does not match.
bool HistoryCheck::is_superseded_by(const StatusHeartbeat& heard) const {
  if (!node_.consensus || !heard.is_answer) return false;
  return std::any_of(heard.recoveries.begin(), heard.recoveries.end(), [this](const Recovery& it) {
    const Member* survivor = node_.consensus->members().find(it.survivor.id);
    return it.former_cluster_id == node_.cluster_id() && survivor != nullptr &&
           survivor->id != node_.hard_state.id && node_.peers.find(survivor->id) == nullptr &&
           node_.address_of(*survivor) == it.survivor.address;
  });
}

void HistoryCheck::adopt_recoveries(const StatusHeartbeat& heard) {
  HardState& state = node_.hard_state;
  if (!node_.consensus || heard.cluster_id == 0 ||
      heard.recoveries.size() <= state.recoveries.size())
    return;
  state.recoveries = heard.recoveries;
  node_.store_hard_state();
}

std::vector<std::uint64_t> HistoryCheck::diverged_incarnations() const {
  std::vector<std::uint64_t> incarnations;
  incarnations.reserve(diverged_.size());
  for (const auto& [id, incarnation] : diverged_) incarnations.push_back(incarnation);
  return incarnations;
}

}  // namespace leveret::cluster
