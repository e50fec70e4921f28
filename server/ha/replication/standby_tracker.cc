#include "server/ha/replication/standby_tracker.h"

#include <algorithm>

#include "queue/store/records/record.h"
#include "server/runtime/process/log_area.h"

namespace leveret::replication {
namespace {

constexpr MonotonicMs kStandbySilentMs = 3000;

}  // namespace

void StandbyTracker::note(const std::string& route, const Pull& pull, const Pulled& answer) {
  const MonotonicMs now = clock_.now_ms();
  std::erase_if(standbys_,
                [now](const auto& it) { return now - it.second.heard_at > kStandbyForgottenMs; });
  const auto [at, is_new] = standbys_.try_emplace(pull.name);
  Standby& standby = at->second;
  if (standby.route != route)
    server::log_of(config::LogArea::kCluster)
        .info("the standby {} follows from {}", pull.name, route);
  if (standby.route != route && pull.store_format < queue::store::kFormatVersion) {
    server::log_of(config::LogArea::kCluster)
        .warn(
            "the standby {} runs an older release, which holds back newer store formats. Upgrade "
            "it. "
            "If you remove it instead, it counts for another hour, or until this process restarts",
            pull.name);
  }
  standby.route = route;
  standby.last_index = pull.after.index;
  standby.consistent_from = answer.needs_snapshot ? 0 : pull.consistent_from;
  standby.bytes_behind = answer.bytes_left;
  standby.fetches_files = pull.fetches_files || answer.needs_snapshot;
  standby.heard_at = now;
  standby.clock.note(pull.wall_ms, now);
  standby.store_format = pull.store_format;
  if (is_new) last_arrival_ = now;
  if (is_new || (answer.bytes_left == 0 && !standby.fetches_files)) standby.current_at = now;
}

std::uint64_t StandbyTracker::retain_after() const {
  std::uint64_t least = UINT64_MAX;
  for (const auto& [name, standby] : standbys_) {
    if (clock_.now_ms() - standby.heard_at < kStandbySilentMs)
      least = std::min(least, standby.last_index);
  }
  return least;
}

std::uint64_t StandbyTracker::consistent_from() const {
  std::uint64_t most = 0;
  for (const auto& [name, standby] : standbys_) {
    if (clock_.now_ms() - standby.heard_at < kStandbySilentMs)
      most = std::max(most, standby.consistent_from);
  }
  return most;
}

std::uint32_t StandbyTracker::store_format() const {
  const bool knows_all = clock_.now_ms() - last_arrival_ >= kStandbySilentMs;
  return knows_all ? known_format() : queue::store::kFirstFormat;
}

std::uint32_t StandbyTracker::known_format() const {
  const MonotonicMs now = clock_.now_ms();
  std::uint32_t least = queue::store::kFormatVersion;
  for (const auto& [name, standby] : standbys_) {
    if (now - standby.heard_at <= kStandbyForgottenMs)
      least = std::min(least, standby.store_format);
  }
  return least;
}

void StandbyTracker::add_status(std::uint32_t needed_format, std::optional<std::int64_t> wall_ms,
                                std::vector<PeerStatus>* peers) const {
  const MonotonicMs now = clock_.now_ms();
  for (const auto& [name, standby] : standbys_) {
    if (now - standby.heard_at > kStandbyForgottenMs) continue;
    peers->push_back({name, standby.route, "copy", false, now - standby.heard_at < kStandbySilentMs,
                      standby.fetches_files, standby.bytes_behind, now - standby.current_at});
    peers->back().is_too_old = standby.store_format < needed_format;
    if (const auto time = standby.clock.at(now); time && wall_ms && peers->back().reachable)
      peers->back().clock_skew_ms = *time - *wall_ms;
  }
}

}  // namespace leveret::replication
