#include "server/ha/cluster/cluster_clock.h"

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "queue/store/records/record.h"
#include "server/runtime/process/log_area.h"

namespace leveret::cluster {

// A step of this machine's clock must not show before the next tick has judged it.
std::int64_t ClusterClock::wall_ms() const {
  constexpr std::int64_t kRoundingMs = 100;
  const std::int64_t own = own_.wall_ms();
  const std::int64_t time = now_ms() + offset_.load(std::memory_order_relaxed);
  return std::abs(own - time) < kRoundingMs ? own : time;
}

std::vector<std::int64_t> ClusterClock::readings(bool with_wrong_clocks) const {
  std::vector<std::int64_t> all;
  if (with_wrong_clocks || !node_.hard_state.has_wrong_clock) all.push_back(own_.wall_ms());
  for (const Member& member : node_.consensus->members().all) {
    const Peer* peer = member.votes ? node_.peers.find(member.id) : nullptr;
    if (peer == nullptr || (peer->status.has_wrong_clock && !with_wrong_clocks)) continue;
    if (const auto time = peer->wall_clock.at(now_ms())) all.push_back(*time);
  }
  std::ranges::sort(all);
  return all;
}

// With the clocks of all voters, this is their median.
std::int64_t ClusterClock::nearest_to_majority(std::int64_t time) const {
  const std::vector<std::int64_t> all = readings(/*with_wrong_clocks=*/true);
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
  constexpr std::int64_t kMarginMs = 10'000;
  const Members& members = node_.consensus->members();
  copy_from_peers();
  if (!node_.time_offset_ms && members.voters() == 1) continue_own_time();
  if (node_.time_offset_ms) return true;
  const auto heard = std::ranges::count_if(members.all, [this](const Member& it) {
    return it.votes && node_.peers.find(it.id) != nullptr;
  });
  if (std::cmp_less(heard + 1, majority_of(members.voters()))) return false;
  // Between clocks that disagree, the earlier one expires nothing too soon. But it must not have
  // been wrong before the restart, or be behind the time that the cluster had then.
  const auto least = static_cast<std::int64_t>(node_.hard_state.cluster_time_ms) - kMarginMs;
  std::int64_t time = own_.wall_ms();
  for (const bool with_wrong_clocks : {true, false}) {
    const std::vector<std::int64_t> all = readings(with_wrong_clocks);
    if (const auto earliest = std::ranges::lower_bound(all, least); earliest != all.end())
      time = *earliest;
  }
  set(nearest_to_majority(time), now_ms());
  return true;
}

void ClusterClock::tick(ClusterDisk* broker_disk) {
  broker_disk != nullptr&& node_.time_offset_ms ? steer(*broker_disk) : copy_from_peers();
  if (node_.consensus && node_.time_offset_ms) remember();
}

// A step that the broker cannot store would change all ages at its next start. After the start of
// any node, it takes a few seconds until the format for that is allowed. It may never be.
void ClusterClock::steer(ClusterDisk& broker_disk) {
  constexpr std::int64_t kDriftMs = 100;
  constexpr MonotonicMs kPatienceMs = 30'000;
  const MonotonicMs now = now_ms();
  const std::int64_t time = now + *node_.time_offset_ms;
  const std::int64_t wanted = nearest_to_majority(time);
  const std::uint32_t format = std::max(broker_disk.format_limit(), broker_disk.needed_format());
  if (std::abs(wanted - time) > kDriftMs && format < queue::store::kSharedBodyFormat) {
    if (!step_waits_since_) step_waits_since_ = now;
    if (now - *step_waits_since_ < kPatienceMs) return set(time, now);
  }
  step_waits_since_.reset();
  set(wanted, now);
}

void ClusterClock::remember() {
  constexpr std::int64_t kEveryMs = 60'000;
  HardState& state = node_.hard_state;
  const std::int64_t time = *node_.cluster_time();
  // A time that two disagreeing clocks have left open says nothing about either of them.
  const std::vector<std::int64_t> all = is_skewed_ == state.has_wrong_clock
                                            ? std::vector<std::int64_t>()
                                            : readings(/*with_wrong_clocks=*/true);
  const auto agreeing = std::ranges::count_if(all, [time](std::int64_t it) {
    return std::abs(it - time) <= replication::kClockToleranceMs;
  });
  if (std::cmp_greater_equal(agreeing, majority_of(node_.consensus->members().voters()))) {
    state.has_wrong_clock = is_skewed_;
  } else if (std::abs(time - static_cast<std::int64_t>(state.cluster_time_ms)) < kEveryMs) {
    return;
  }
  state.cluster_time_ms = static_cast<std::uint64_t>(time);
  node_.store_hard_state();
}

void ClusterClock::set(std::int64_t time, MonotonicMs now) {
  const std::int64_t lead = own_.wall_ms() - time;
  node_.time_offset_ms = time - now;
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
