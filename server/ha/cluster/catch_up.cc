#include "server/ha/cluster/catch_up.h"

#include <algorithm>
#include <utility>

#include "protocol/base/words.h"
#include "server/runtime/process/log_area.h"

namespace leveret::cluster {

using replication::Tolerance;
using Stage = replication::SnapshotFetch::Stage;

void CatchUp::tick(const std::vector<std::string>& sources, std::size_t others) {
  if (is_installing_) return;
  if (sources.empty()) lacked_space_ = false;
  if (fetch_ && !has_word(sources, fetch_->source()) && !is_worth_waiting()) abandon();
  if (!fetch_ && !sources.empty() && env_.clock.now_ms() >= next_attempt_at_) {
    fetch_.emplace(env_, sources[attempts_++ % sources.size()], tolerance(others),
                   hard_state_.damaged);
    repairs_ = hard_state_.damaged;
    began_at_ = env_.clock.now_ms();
  }
  if (fetch_) fetch_->tick();
  advance();
}

// A fetch that has begun waits for its source to return, so that the work is not wasted. It never
// waits longer than that work has taken, because a new leader may need this node for its majority.
bool CatchUp::is_worth_waiting() const {
  constexpr MonotonicMs kWaitMaxMs = 3000;
  const MonotonicMs waited = fetch_->waited_ms();
  const MonotonicMs worked = env_.clock.now_ms() - began_at_ - waited;
  return snapshot_index() && waited <= std::min(worked, kWaitMaxMs);
}

// Corrupt files are accepted only as a last resort. A source that refuses repairs its own file in
// the meantime if any node has a valid copy, and the node with that copy may be away for a while.
Tolerance CatchUp::tolerance(std::size_t others) const {
  constexpr MonotonicMs kAwayMs = 60'000;
  // A source whose files are not consistent yet may need this node to commit the entries that it
  // lacks.
  constexpr int kTornMax = 10;
  constexpr int kRefusalsMax = 3;
  bool all_refuse = refusals_.size() >= others;
  for (const auto& [source, count] : refusals_) {
    if (count < kRefusalsMax) all_refuse = false;
  }
  if (!refusals_.empty() && (all_refuse || env_.clock.now_ms() - first_refusal_at_ > kAwayMs))
    return Tolerance::kDamaged;
  return torn_sources_ < kTornMax ? Tolerance::kNone : Tolerance::kTorn;
}

void CatchUp::receive(std::string_view message) {
  if (fetch_) fetch_->receive(message);
  advance();
}

void CatchUp::advance() {
  if (!fetch_ || is_installing_) return;
  switch (fetch_->stage()) {
    case Stage::kListed:
      if (!callbacks_.is_acceptable(fetch_->checkpoint())) return abandon();
      return begin();
    case Stage::kNeedsRoom:
      return make_room();
    case Stage::kNoRoom:
      return wait_for_space();
    case Stage::kComplete:
      // The snapshot is checked again, because a checkpoint may have compacted the log during the
      // fetch.
      if (replica_.is_busy()) return;
      if (!callbacks_.is_acceptable(fetch_->checkpoint())) return abandon();
      return install();
    case Stage::kDamaged:
      if (refusals_.empty()) first_refusal_at_ = env_.clock.now_ms();
      ++refusals_[fetch_->source()];
      return abandon();
    case Stage::kTorn:
      ++torn_sources_;
      return abandon();
    case Stage::kLost:
      return abandon();
    case Stage::kAsking:
    case Stage::kFetching:
      return;
  }
}

void CatchUp::begin() {
  using enum replication::SnapshotFetch::SpaceCheck;
  if (!lacked_space_) {
    server::log_of(config::LogArea::kCluster)
        .info("comparing files with {}, and fetching those that differ", fetch_->source());
  }
  replica_.set_paused(true);
  // The node counts as full until the fetch ends. Otherwise the leader would send its log, which a
  // paused replica cannot compact, into the space that is freed for the new files.
  if (replica_.is_full() || replica_.is_incomplete()) lacked_space_ = true;
  fetch_->begin(lacked_space_ ? kInAdvance : kEachBlock);
}

void CatchUp::make_room() {
  if (!replica_.is_incomplete() && !callbacks_.may_discard()) return wait_for_space();
  if (!replica_.give_up_files()) return;
  server::log_of(config::LogArea::kCluster)
      .info(
          "the disk has no room for both the old and the new files, so the old ones are deleted "
          "now");
  fetch_->discard_old_files();
}

void CatchUp::wait_for_space() {
  constexpr MonotonicMs kRetryMs = 2000;
  lacked_space_ = true;
  abandon();
  next_attempt_at_ = env_.clock.now_ms() + kRetryMs;
}

void CatchUp::abandon() {
  constexpr MonotonicMs kPauseMs = 100;
  fetch_.reset();
  next_attempt_at_ = env_.clock.now_ms() + kPauseMs;
  replica_.set_paused(false);
}

void CatchUp::install() {
  is_installing_ = true;
  replica_.install(fetch_->staging(), fetch_->listing(), [this] {
    server::log_of(config::LogArea::kCluster)
        .info("the files now match those of {}; {} bytes were fetched", fetch_->source(),
              fetch_->bytes_fetched());
    if (!repairs_.empty()) end_repair(fetch_->staging().replaces(repairs_));
    is_installing_ = false;
    lacked_space_ = false;
    attempts_ = 0;
    torn_sources_ = 0;
    refusals_.clear();
    abandon();
    callbacks_.installed();
  });
}

void CatchUp::note_damage(const std::string& file, std::function<void()> done) {
  if (hard_state_.damaged.empty() && !has_word(hard_state_.beyond_repair, file)) {
    server::log_of(config::LogArea::kCluster)
        .error(
            "damage in {}: this node does not lead until it has fetched the file from another node",
            file);
    hard_state_.damaged = file;
  }
  store_hard_state(std::move(done));
}

void CatchUp::end_repair(bool repaired) {
  constexpr std::size_t kRememberedMax = 1000;
  std::vector<std::string>& known = hard_state_.beyond_repair;
  if (!repaired) known.push_back(hard_state_.damaged);
  if (known.size() > kRememberedMax) known.erase(known.begin());
  hard_state_.damaged.clear();
  store_hard_state([] {});
}

void CatchUp::store_hard_state(std::function<void()> done) {
  replica_.log().add_job([&disk = env_.disk, hard_state = hard_state_] { hard_state.write(disk); });
  replica_.log().flush(std::move(done));
}

std::optional<std::uint64_t> CatchUp::snapshot_index() const {
  if (!fetch_ || fetch_->stage() == Stage::kAsking) return std::nullopt;
  return fetch_->checkpoint().log_id.index;
}

}  // namespace leveret::cluster
