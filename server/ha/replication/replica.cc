#include "server/ha/replication/replica.h"

#include <algorithm>
#include <set>
#include <utility>

#include "queue/store/disk/format_file.h"
#include "server/runtime/process/log_area.h"

namespace leveret::replication {

Replica::Replica(const Environment& env, Events events)
    : Replica(env, std::move(events), open_checkpoint(env.disk)) {}

Replica::Replica(const Environment& env, Events events, const StoredCheckpoint& stored)
    : env_(env),
      events_(std::move(events)),
      applied_(stored.position),
      log_(env, applied_.log_id),
      incarnation_(env.random()),
      applier_(std::in_place, env.disk, applied_, Manifest::parse(stored.manifest)),
      source_(
          env.disk, incarnation_,
          {[this] {
             Checkpoint position = applier_->position();
             position.consistent_from = std::max(position.log_id.index, served_consistent_from_);
             return position;
           },
           [this](const std::string& name) { env_.post([this, name] { events_.damaged(name); }); },
           [this] { return applier_->manifest() ? applier_->manifest()->bytes() : ""; }}),
      maybe_applied_index_(log_.highest_index()),
      dispatched_index_(applied_.log_id.index),
      checkpoint_index_(dispatched_index_),
      saved_at_(env.clock.now_ms()),
      free_bytes_(free_bytes_of(env.disk)),
      measured_index_(log_.durable()) {
  // Without this file the broker would write format 1, and releases without replication would then
  // open the directory.
  if (exists() && !open_if_exists(env.disk, queue::store::kFormatFileName, Disk::OpenMode::kRead))
    must(queue::store::write_format_file(env.disk, queue::store::kReplicaFormat));
  // This check must precede the replay, which would rewrite the newest part of an outdated file and
  // so hide it.
  const auto expected =
      expected_files(env.disk, stored, log_.entries(), log_.lost().value_or(LogId()));
  if (stored.difference == kIncompleteFiles) difference_ = stored.difference;
  set_difference(stored.difference);
  if (expected && difference_.empty()) set_difference(check_and_set_aside(env.disk, *expected));
}

void Replica::tick() {
  apply_deferred();
  // A start replays the log from the checkpoint, and the node cannot lead meanwhile. Frequent
  // checkpoints keep that short.
  constexpr MonotonicMs kCheckpointEveryMs = 10'000;
  if (must_save_ || applied_.log_id.index <= checkpoint_index_ ||
      env_.clock.now_ms() - saved_at_ < kCheckpointEveryMs)
    return;
  must_save_ = true;
  proceed();
}

void Replica::set_difference(const std::string& what) {
  if (what.empty() || !difference_.empty()) return;
  server::log_of(config::LogArea::kCluster)
      .error(
          "damage in the data directory: {}. The files will be fetched again, and are not used "
          "until then",
          what);
  difference_ = what;
  must_save_ = true;
}

void Replica::note_difference(const std::string& what) {
  set_difference(what);
  proceed();
}

void Replica::check_files(std::function<void()> done) {
  wants_check_ = true;
  check_waiters_.push_back(std::move(done));
  proceed();
}

void Replica::accept_files() {
  wants_check_ = accepts_files_ = true;
  proceed();
}

bool Replica::give_up_files() {
  if (!exists()) return true;
  if (!is_incomplete()) {
    difference_ = kIncompleteFiles;
    must_save_ = true;
  }
  proceed();
  if (must_save_ || saving_) return false;
  env_.run(
      env_.apply_worker, [this] { applier_->close_files(); }, [] {});
  return true;
}

void Replica::run_check() {
  struct Result {
    std::string difference;
    bool has_adopted = false;
  };
  const auto result = std::make_shared<Result>();
  const bool accepts = std::exchange(accepts_files_, false);
  wants_check_ = false;
  applying_since_ = env_.clock.now_ms();
  env_.run(
      env_.apply_worker,
      [this, result, accepts, skips = is_incomplete()] {
        // The files that were fetched so far would be set aside as extra files.
        if (skips) return;
        result->has_adopted = accepts || !applier_->manifest();
        if (result->has_adopted) return applier_->adopt_files();
        result->difference = check_and_set_aside(env_.disk, *applier_->manifest());
      },
      [this, result, accepts, waiting = std::exchange(check_waiters_, {})] {
        applying_since_.reset();
        if (accepts && !is_incomplete()) difference_.clear();
        must_save_ = must_save_ || result->has_adopted;
        set_difference(result->difference);
        for (const auto& done : waiting) done();
        proceed();
        events_.applied();
      });
}

void Replica::inspect(std::function<void(const Applier&)> job, std::function<void()> done) {
  env_.run(
      env_.apply_worker, [this, job = std::move(job)] { job(*applier_); }, std::move(done));
}

void Replica::measure_free_space() {
  if (std::exchange(measuring_, true)) return;
  const auto bytes = std::make_shared<std::uint64_t>();
  env_.run(
      env_.read_worker, [this, bytes] { *bytes = free_bytes_of(env_.disk); },
      [this, bytes, index = log_.durable()] {
        measuring_ = false;
        free_bytes_ = *bytes;
        measured_index_ = index;
        if (free_bytes_ >= awaited_free_bytes_) awaited_free_bytes_ = 0;
      });
}

void Replica::set_guards_space(bool guards) {
  guards_space_ = guards;
  if (!guards) awaited_free_bytes_ = 0;
}

std::uint64_t Replica::consistent_from() const {
  // Entries that were truncated from the log were not committed, so they have never been applied.
  return std::max(applied_.consistent_from, std::min(maybe_applied_index_, log_.highest_index()));
}

bool Replica::is_congested() const {
  // An entry takes space twice: in the log and in its file.
  const std::uint64_t needed =
      env_.sizes.follower_reserve() + 2 * log_.bytes_after(measured_index_);
  if (is_full() || (guards_space_ && free_bytes_ < needed)) return true;
  const std::uint64_t unapplied = log_.bytes_after(dispatched_index_) -
                                  log_.bytes_after(std::max(dispatched_index_, apply_target_));
  return log_.bytes_after(log_.durable()) > env_.sizes.window ||
         (!paused_ && unapplied > 4 * env_.sizes.window);
}

void Replica::apply_up_to(std::uint64_t index) {
  apply_target_ = std::max(apply_target_, index);
  proceed();
}

void Replica::apply_soon(std::uint64_t index) {
  apply_target_ = std::max(apply_target_, index);
  // A failover waits for the replay, and for the first entry of the new term.
  const bool may_wait = is_consistent() && log_.term_of(index) == applied_.log_id.term &&
                        log_.bytes_after(dispatched_index_) < env_.sizes.entry;
  if (!may_wait) proceed();
}

void Replica::apply_deferred() {
  if (dispatched_index_ < apply_target_) proceed();
}

void Replica::apply_and_checkpoint(std::function<void()> done) {
  checkpoint_waiters_.push_back(std::move(done));
  proceed();
}

void Replica::set_paused(bool paused) {
  paused_ = paused;
  proceed();
}

bool Replica::wants_checkpoint(bool idle) const {
  const std::uint64_t applied = applied_.log_id.index;
  if (must_save_) return true;
  if (applied <= checkpoint_index_) return false;
  // Small entries take more of the log, and of memory, than their payloads.
  constexpr std::uint64_t kBytesOfAnEntry = 1024;
  const std::uint64_t unsaved = log_.bytes_after(checkpoint_index_) - log_.bytes_after(applied) +
                                (applied - checkpoint_index_) * kBytesOfAnEntry;
  // Each start begins a new log file, even if the previous one is almost empty, so files count too.
  const std::uint64_t files = log_.files_after(checkpoint_index_) - log_.files_after(applied);
  return std::max(unsaved, files * env_.sizes.log_file) >= env_.sizes.checkpoint ||
         (idle && !checkpoint_waiters_.empty());
}

void Replica::proceed() {
  if (applying_since_) return;
  if (install_ && !saving_) {
    const auto start_install = std::exchange(install_, nullptr);
    return start_install();
  }
  if (wants_check_ && !paused_ && exists() && is_consistent()) return run_check();
  const bool idle = paused_ || awaited_free_bytes_ > 0 || dispatched_index_ >= apply_target_;
  const bool may_save = !paused_ || (must_save_ && is_incomplete());
  if (!saving_ && may_save && wants_checkpoint(idle)) save_checkpoint();
  if (!idle) return apply_some();
  if (saving_) return;
  for (const auto& done : std::exchange(checkpoint_waiters_, {})) done();
}

void Replica::apply_some() {
  std::vector<LoggedEntry> entries =
      log_.run(dispatched_index_, apply_target_, 4 * env_.sizes.entry);
  dispatched_index_ += entries.size();
  applying_since_ = env_.clock.now_ms();
  struct Result {
    Checkpoint position;
    bool needs_check = false;
    std::uint64_t awaited_free_bytes = 0;
  };
  const auto reached = std::make_shared<Result>();
  env_.run(
      env_.apply_worker,
      [this, reached, guards = guards_space_, entries = std::move(entries)] {
        std::uint64_t free = guards ? 0 : UINT64_MAX;  // a lower bound, measured when needed
        const std::function<bool(std::uint64_t)> fits = [&](std::uint64_t bytes) {
          const std::uint64_t needed = bytes + env_.sizes.follower_reserve();
          if (free < needed) free = free_bytes_of(env_.disk);
          if (free < needed) {
            reached->awaited_free_bytes = needed;
            return false;
          }
          free -= bytes;
          return true;
        };
        for (const Entry& entry : load_entries(env_.disk, entries)) {
          if (!applier_->apply(entry, fits)) break;
        }
        reached->position = applier_->position();
        reached->needs_check = applier_->take_missed_file() || !applier_->manifest();
      },
      [this, reached] {
        applying_since_.reset();
        applied_ = reached->position;
        if (reached->awaited_free_bytes > 0) dispatched_index_ = applied_.log_id.index;
        if (guards_space_) awaited_free_bytes_ = reached->awaited_free_bytes;
        if (reached->needs_check && difference_.empty()) wants_check_ = true;
        proceed();
        events_.applied();
      });
}

// The syncs may take long, so they run on another worker, and the applier continues meanwhile.
void Replica::save_checkpoint() {
  saving_ = true;
  must_save_ = false;
  measure_free_space();
  const auto stored =
      std::make_shared<StoredCheckpoint>(StoredCheckpoint{applied_, "", difference_});
  const auto unsynced = std::make_shared<std::set<std::string>>();
  const auto saved = [this, index = applied_.log_id.index] {
    saving_ = false;
    checkpoint_index_ = index;
    saved_at_ = env_.clock.now_ms();
    compact_log();
    proceed();
  };
  env_.run(
      env_.apply_worker,
      [this, stored, unsynced] {
        *unsynced = applier_->take_unsynced();
        if (applier_->manifest()) stored->manifest = applier_->manifest()->bytes();
      },
      [this, stored, unsynced, saved] {
        env_.run(
            env_.sync_worker, [=, this] { write_checkpoint(env_.disk, *stored, *unsynced); },
            saved);
      });
}

void Replica::compact_log() {
  const std::uint64_t kept = std::min(env_.sizes.kept, free_bytes_ / 4);
  const bool fits = log_.bytes_after(retain_after_) <= log_.bytes_after(checkpoint_index_) + kept &&
                    checkpoint_index_ - std::min(checkpoint_index_, retain_after_) <= kept / 1024;
  // A node that is too far behind fetches a snapshot, and then needs only newer entries.
  const bool can_retain = fits && retain_after_ >= log_.base().index;
  log_.compact(can_retain ? std::min(checkpoint_index_, retain_after_) : checkpoint_index_);
}

void Replica::serve(std::string_view message, Reply reply) {
  const auto list = decode<ListRequest>(message);
  if (!list || list->names_only || !exists() || !is_consistent() || paused_)
    return answer(message, std::move(reply));
  // The files are checked first, so that a snapshot does not spread damage to another node.
  check_files(
      [this, request = std::string(message), reply = std::move(reply)] { answer(request, reply); });
}

void Replica::answer(std::string_view message, Reply reply) {
  if (!exists() || !difference_.empty()) return reply(std::nullopt);
  const auto answer = std::make_shared<std::optional<std::string>>();
  env_.run(
      env_.apply_worker,
      [this, answer, request = std::string(message), consistent_from = consistent_from()] {
        served_consistent_from_ = std::max(consistent_from, applier_->position().consistent_from);
        *answer = source_.answer(request);
      },
      [answer, reply = std::move(reply)] { reply(std::move(*answer)); });
}

void Replica::install(const Staging& staging, const Listing& snapshot, std::function<void()> done) {
  const std::uint64_t incarnation = env_.random();
  const Checkpoint& checkpoint = snapshot.checkpoint;
  const auto swap = [this, stored = StoredCheckpoint{checkpoint, snapshot.manifest}, incarnation,
                     names = staging.names()] {
    applier_.emplace(env_.disk, stored.position, Manifest::parse(stored.manifest));
    source_.set_incarnation(incarnation);
    install_snapshot(env_.disk, stored, names);
  };
  const auto swapped = [this, checkpoint, incarnation, done = std::move(done)] {
    applying_since_.reset();
    incarnation_ = incarnation;
    begin_at(checkpoint);
    done();
  };
  install_ = [this, swap, swapped] {
    applying_since_ = env_.clock.now_ms();
    env_.run(env_.apply_worker, swap, swapped);
  };
  proceed();
}

void Replica::begin_with(std::function<void()> job, std::function<void()> done) {
  const auto first = std::make_shared<Checkpoint>();
  env_.run(
      env_.apply_worker,
      [this, first, job = std::move(job)] {
        job();
        *first = open_checkpoint(env_.disk).position;
        applier_.emplace(env_.disk, *first);
      },
      [this, first, done = std::move(done)] {
        begin_at(*first);
        done();
      });
}

void Replica::begin_at(const Checkpoint& checkpoint) {
  applied_ = checkpoint;
  apply_target_ = dispatched_index_ = checkpoint_index_ = checkpoint.log_id.index;
  maybe_applied_index_ = 0;
  awaited_free_bytes_ = 0;
  difference_.clear();
  must_save_ = false;
  wants_check_ = true;
  if (!log_.has(checkpoint.log_id)) log_.reset(checkpoint.log_id);
}

}  // namespace leveret::replication
