#include "server/ha/replication/warm_standby.h"

#include <utility>

#include "queue/store/records/record.h"
#include "server/runtime/process/log_area.h"

namespace leveret::replication {
namespace {

constexpr MonotonicMs kPullAgainMs = 1000;

spdlog::logger& standby_log() {
  return server::log_of(config::LogArea::kCluster);
}

}  // namespace

WarmStandby::WarmStandby(const Environment& env, std::string name, std::string source,
                         Events events)
    : env_(env),
      name_(std::move(name)),
      source_(std::move(source)),
      events_(std::move(events)),
      replica_(env, {[this] { check_when_consistent(); }, nullptr}),
      audit_(env, replica_,
             [this] {
               return Audit::Witnesses{{source_}, /*needed=*/1, /*is_source=*/true};
             }),
      current_at_(env.clock.now_ms()) {
  if (!replica_.exists() && !list_replicated(env.disk).empty())
    throw ReplicaError("has a broker's own data, which a standby would overwrite; empty it first");
  replica_.apply_up_to(replica_.log().durable());
  if (!replica_.exists()) request_snapshot();
}

bool WarmStandby::has_log() const {
  if (!needs_snapshot_) return true;
  return fetch_ && (fetch_->stage() == SnapshotFetch::Stage::kFetching ||
                    fetch_->stage() == SnapshotFetch::Stage::kComplete);
}

void WarmStandby::tick() {
  if (stopped_) return;
  replica_.tick();
  if (!needs_snapshot_) audit_.tick();
  if (!needs_snapshot_ && !replica_.difference().empty()) request_snapshot();
  if (fetch_) fetch_->tick();
  advance_fetch();
  if (env_.clock.now_ms() >= pull_at_) pull();
}

void WarmStandby::pull() {
  if (!has_log() || replica_.is_congested()) return;
  pull_at_ = env_.clock.now_ms() + kPullAgainMs;
  const Checkpoint& copied = needs_snapshot_ ? fetch_->checkpoint() : replica_.applied();
  env_.send(source_,
            encode(Pull{name_, copied.cluster_id, replica_.log().last(), needs_snapshot_,
                        queue::store::kFormatVersion,
                        static_cast<std::uint64_t>(env_.clock.wall_ms()), copied.consistent_from}));
}

void WarmStandby::receive(std::string_view message) {
  if (stopped_) return;
  heard_at_ = env_.clock.now_ms();
  if (const auto pulled = decode<Pulled>(message)) return take(*pulled);
  if (audit_.receive(message)) return;
  if (fetch_) fetch_->receive(message);
  advance_fetch();
}

void WarmStandby::take(const Pulled& pulled) {
  EntryLog& log = replica_.log();
  if (!has_log() || pulled.after != log.last()) return;
  if (pulled.needs_snapshot) return request_snapshot();
  source_clock_.note(pulled.wall_ms, env_.clock.now_ms());
  if (const auto time = source_clock_.at(env_.clock.now_ms()))
    lead_.note(env_.clock.wall_ms() - *time);
  for (const Entry& entry : pulled.entries) {
    if (entry.log_id.index != log.last().index + 1) return;
    log.append(entry, entry.log_id.index);
  }
  if (!pulled.entries.empty()) {
    log.flush([this] {
      if (!needs_snapshot_) replica_.apply_up_to(replica_.log().durable());
    });
  }
  bytes_behind_ = pulled.bytes_left;
  if (bytes_behind_ == 0 && !needs_snapshot_) current_at_ = env_.clock.now_ms();
  pull_at_ = 0;
  if (bytes_behind_ > 0) pull();
}

// The old log is applied completely first, because the snapshot's log is about to replace it.
void WarmStandby::request_snapshot() {
  if (waits_for_workers_) return;
  fetch_.reset();
  if (std::exchange(needs_snapshot_, true)) return;
  waits_for_workers_ = true;
  replica_.log().flush([this] {
    replica_.apply_up_to(replica_.log().durable());
    replica_.apply_and_checkpoint([this] {
      replica_.set_paused(true);
      waits_for_workers_ = false;
    });
  });
}

void WarmStandby::advance_fetch() {
  // Corrupt files are refused this often, because the source may repair them from another node.
  constexpr int kDamagedSnapshotsMax = 10;
  if (!needs_snapshot_ || waits_for_workers_ || env_.clock.now_ms() < fetch_at_) return;
  if (!fetch_)
    fetch_.emplace(
        env_, source_,
        damaged_snapshots_ < kDamagedSnapshotsMax ? Tolerance::kNone : Tolerance::kDamaged);
  const Checkpoint& snapshot = fetch_->checkpoint();
  using enum SnapshotFetch::Stage;
  switch (fetch_->stage()) {
    case kListed:
      if (replica_.exists() && snapshot.cluster_id != replica_.applied().cluster_id) {
        stopped_ = true;
        return events_.refused("is a copy of other data than " + source_ +
                               " has now; empty it to follow that. If that broker has lost data, "
                               "stop it and take over with this standby instead");
      }
      standby_log().info("comparing files with {}, and fetching those that differ", source_);
      replica_.log().reset(snapshot.log_id);
      replica_.log().forget_lost();
      pull_at_ = 0;
      return fetch_->begin();
    case kComplete:
      if (replica_.log().durable() >= snapshot.consistent_from) install();
      return;
    case kDamaged:
      ++damaged_snapshots_;
      [[fallthrough]];
    case kNeedsRoom:
    case kNoRoom:
    case kTorn:
    case kLost:
      fetch_at_ = env_.clock.now_ms() + kPullAgainMs;
      return fetch_.reset();
    case kAsking:
    case kFetching:
      return;
  }
}

void WarmStandby::install() {
  waits_for_workers_ = true;
  // The removal of the old log must be durable first, even if the new log has no entry yet.
  replica_.log().flush([this] {
    replica_.install(fetch_->staging(), fetch_->listing(), [this] {
      standby_log().info("the standby is synchronised and follows {}; {} bytes were fetched",
                         source_, fetch_->bytes_fetched());
      fetch_.reset();
      needs_snapshot_ = waits_for_workers_ = false;
      damaged_snapshots_ = 0;
      unchecked_ = true;
      check_when_consistent();
      replica_.set_paused(false);
      replica_.apply_up_to(replica_.log().durable());
    });
  });
}

void WarmStandby::check_when_consistent() {
  if (!unchecked_ || !replica_.is_consistent()) return;
  unchecked_ = false;
  env_.run(env_.apply_worker, events_.check_files, [] {});
}

void WarmStandby::stop(const std::function<void()>& done) {
  stopped_ = true;
  replica_.log().flush([this, done] { replica_.apply_and_checkpoint(done); });
}

Status WarmStandby::status() const {
  const MonotonicMs now = env_.clock.now_ms();
  Status status;
  status.node = name_;
  status.role = "copy";
  status.serving = false;
  status.commit = replica_.applied().log_id.index;
  status.log_bytes = replica_.log().bytes_after(0);
  const bool reachable = heard_at_ && now - *heard_at_ < 3 * kPullAgainMs;
  status.peers = {{source_, source_, "source", false, reachable},
                  {name_, "", "copy", false, true, needs_snapshot_,
                   bytes_behind_ + replica_.log().bytes_after(status.commit), now - current_at_}};
  status.peers.back().damage = replica_.difference();
  return status;
}

}  // namespace leveret::replication
