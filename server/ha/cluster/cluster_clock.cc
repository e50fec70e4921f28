#include "server/ha/cluster/cluster_clock.h"

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "server/runtime/process/log_area.h"

namespace leveret::cluster {

// A step of this machine's clock must not show before the next tick has judged it.
std::int64_t ClusterClock::wall_ms() const {
  constexpr std::int64_t kRoundingMs = 100;
  const std::int64_t own = own_.wall_ms();
  const std::int64_t time = now_ms() + offset_.load(std::memory_order_relaxed);
  return std::abs(own - time) < kRoundingMs ? own : time;
}

std::vector<std::int64_t> ClusterClock::readings() const {
  std::vector<std::int64_t> all{own_.wall_ms()};
  for (const Member& member : node_.consensus->members().all) {
    const Peer* peer = member.votes ? node_.peers.find(member.id) : nullptr;
    if (peer == nullptr) continue;
    if (const auto time = peer->wall_clock.at(now_ms())) all.push_back(*time);
  }
  std::ranges::sort(all);
  return all;
}

// With the clocks of all voters, this is their median.
std::int64_t ClusterClock::nearest_to_majority(std::int64_t time) const {
  const std::vector<std::int64_t> all = readings();
  const std::size_t majority = majority_of(node_.consensus->members().voters());
  if (all.size() < majority) return time;
  return std::min(std::max(time, all[all.size() - majority]), all[majority - 1]);
}

void ClusterClock::copy_from_peers() {
  const MonotonicMs now = now_ms();
  const Peer* leader = node_.leader_peer();
  for (const Peer* peer : node_.peers.all()) {
    if (peer != leader && node_.time_offset_ms) continue;
    if (const auto time = peer->cluster_clock.at(now)) set(*time, now);
  }
  // A leader of an earlier release uses its own clock, and does not say what that shows.
  if (leader != nullptr && leader->status.wall_ms == 0) node_.time_offset_ms.reset();
}

bool ClusterClock::prepare_to_lead() {
  constexpr std::int64_t kMarginMs = 60'000;
  const Members& members = node_.consensus->members();
  copy_from_peers();
  if (!node_.time_offset_ms && members.voters() == 1) continue_own_time();
  if (node_.time_offset_ms) return true;
  const auto heard = std::ranges::count_if(members.all, [this](const Member& it) {
    return it.votes && node_.peers.find(it.id) != nullptr;
  });
  if (std::cmp_less(heard + 1, majority_of(members.voters()))) return false;
  // Between clocks that disagree, the earlier one expires nothing too soon. But a clock that is
  // well behind the last election is wrong.
  const std::vector<std::int64_t> all = readings();
  const auto earliest = std::ranges::lower_bound(
      all, static_cast<std::int64_t>(node_.hard_state.cluster_time_ms) - kMarginMs);
  set(nearest_to_majority(earliest == all.end() ? all.back() : *earliest), now_ms());
  return true;
}

void ClusterClock::tick(bool is_serving) {
  // The broker can store a step only when it knows which formats the nodes read.
  constexpr MonotonicMs kSettleMs = 5000;
  const MonotonicMs now = now_ms();
  if (!is_serving || !node_.time_offset_ms) {
    steer_from_ = now + kSettleMs;
    return copy_from_peers();
  }
  const std::int64_t time = now + *node_.time_offset_ms;
  set(now < steer_from_ ? time : nearest_to_majority(time), now);
}

void ClusterClock::set(std::int64_t time, MonotonicMs now) {
  const std::int64_t lead = own_.wall_ms() - time;
  node_.time_offset_ms = time - now;
  node_.hard_state.cluster_time_ms = static_cast<std::uint64_t>(time);
  lead_.note(lead);
  // The two limits keep a clock near the tolerance from stepping back and forth.
  const bool was_skewed = is_skewed_;
  is_skewed_ = std::abs(lead) > replication::kClockToleranceMs / (was_skewed ? 4 : 1);
  offset_ = *node_.time_offset_ms + (is_skewed_ ? 0 : lead);
  if (!is_skewed_ || was_skewed) return;
  server::log_of(config::LogArea::kCluster)
      .warn("the clock of this node is {} s {} the cluster's time; check its time service",
            (std::abs(lead) + 500) / 1000, lead > 0 ? "ahead of" : "behind");
}

}  // namespace leveret::cluster
