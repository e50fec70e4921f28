#include "server/replication/replica.h"

#include <algorithm>
#include <set>
#include <utility>

#include "queue/store/format_file.h"
#include "server/replication/twin_file.h"

namespace leveret::replication {
namespace {

constexpr const char* kCheckpointTwin = "replica.checkpoint";

void write_checkpoint(Disk& disk, const Checkpoint& checkpoint,
                      const std::set<std::string>& unsynced) {
  for (const std::string& name : unsynced) sync_if_there(disk, name);
  must(disk.sync_directory());
  write_twin(disk, kCheckpointTwin, encode(checkpoint));
}

void finish_install(Disk& disk, Checkpoint* checkpoint) {
  swap_in(disk, std::exchange(checkpoint->image, {}));
  checkpoint->installs = false;
  write_checkpoint(disk, *checkpoint, {});
}

Checkpoint open_checkpoint(Disk& disk) {
  const auto bytes = read_twin(disk, kCheckpointTwin);
  auto checkpoint = bytes ? decode<Checkpoint>(*bytes) : Checkpoint();
  if (!checkpoint) throw ReplicaError(std::string(kCheckpointTwin) + " cannot be understood");
  if (checkpoint->installs) finish_install(disk, &*checkpoint);
  remove_staged(disk);
  return *checkpoint;
}

std::uint64_t free_bytes_of(Disk& disk) {
  const auto space = disk.space();
  return space ? space->free : UINT64_MAX;
}

}  // namespace

Replica::Replica(const Surroundings& around, Events events)
    : around_(around),
      events_(std::move(events)),
      applied_(open_checkpoint(around.disk)),
      log_(around, applied_.place),
      life_(around.random()),
      applier_(std::in_place, around.disk, applied_),
      source_(around.disk, life_,
              {[this] {
                 Checkpoint position = applier_->position();
                 position.whole_from = std::max(position.place.index, served_whole_from_);
                 return position;
               },
               [this](const std::string& name) {
                 around_.post([this, name] { events_.damaged(name); });
               }}),
      maybe_applied_(log_.lost().value_or(log_.last()).index),
      given_(applied_.place.index),
      saved_(given_),
      free_bytes_(free_bytes_of(around.disk)) {}

void Replica::measure_free_space() {
  if (std::exchange(measuring_, true)) return;
  const auto bytes = std::make_shared<std::uint64_t>();
  around_.run(
      around_.read_worker, [this, bytes] { *bytes = free_bytes_of(around_.disk); },
      [this, bytes] {
        measuring_ = false;
        free_bytes_ = *bytes;
      });
}

std::uint64_t Replica::whole_from() const {
  // Entries that were cut from the log have never been applied.
  const std::uint64_t end = log_.lost().value_or(log_.last()).index;
  return std::max(applied_.whole_from, std::min(maybe_applied_, end));
}

bool Replica::is_congested() const {
  const std::uint64_t unapplied =
      log_.bytes_after(given_) - log_.bytes_after(std::max(given_, target_));
  return log_.bytes_after(log_.durable()) > around_.sizes.window ||
         (!paused_ && unapplied > 4 * around_.sizes.window);
}

void Replica::apply_up_to(std::uint64_t index) {
  target_ = std::max(target_, index);
  proceed();
}

void Replica::settle(std::function<void()> then) {
  settling_.push_back(std::move(then));
  proceed();
}

void Replica::set_paused(bool paused) {
  paused_ = paused;
  proceed();
}

void Replica::proceed() {
  if (applying_since_) return;
  if (install_ && !saving_) return std::exchange(install_, nullptr)();
  const bool idle = paused_ || given_ >= target_;
  const std::uint64_t applied = applied_.place.index;
  if (!saving_ && applied > saved_ && !paused_) {
    const std::uint64_t unsaved = log_.bytes_after(saved_) - log_.bytes_after(applied);
    // Small entries take more of the log, and of memory, than their payloads.
    constexpr std::uint64_t kBytesOfAnEntry = 1024;
    if (unsaved + (applied - saved_) * kBytesOfAnEntry >= around_.sizes.checkpoint ||
        (idle && !settling_.empty()))
      save_checkpoint();
  }
  if (!idle) return apply_some();
  if (saving_) return;
  for (const auto& then : std::exchange(settling_, {})) then();
}

void Replica::apply_some() {
  std::vector<LoggedEntry> entries = log_.run(given_, target_, 4 * around_.sizes.entry);
  given_ += entries.size();
  applying_since_ = around_.clock.now_ms();
  const auto reached = std::make_shared<Checkpoint>();
  around_.run(
      around_.apply_worker,
      [this, reached, entries = std::move(entries)] {
        for (const Entry& entry : load_entries(around_.disk, entries)) applier_->apply(entry);
        *reached = applier_->position();
      },
      [this, reached] {
        applying_since_.reset();
        applied_ = *reached;
        proceed();
        events_.applied();
      });
}

// The syncs may take long, and the applier goes on meanwhile.
void Replica::save_checkpoint() {
  saving_ = true;
  const auto unsynced = std::make_shared<std::set<std::string>>();
  const auto saved = [this, index = applied_.place.index] {
    saving_ = false;
    saved_ = index;
    trim_log();
    proceed();
  };
  around_.run(
      around_.apply_worker, [this, unsynced] { *unsynced = applier_->take_unsynced(); },
      [this, unsynced, saved, checkpoint = applied_] {
        around_.run(
            around_.sync_worker,
            [=, this] { write_checkpoint(around_.disk, checkpoint, *unsynced); }, saved);
      });
}

void Replica::trim_log() {
  const std::uint64_t kept = std::min(around_.sizes.kept, free_bytes_ / 4);
  const bool fits = log_.bytes_after(wanted_from_) <= log_.bytes_after(saved_) + kept &&
                    saved_ - std::min(saved_, wanted_from_) <= kept / 1024;
  // Who is too far behind for the log fetches an image, and then needs only what is newer.
  log_.trim(fits && wanted_from_ >= log_.base().index ? std::min(saved_, wanted_from_) : saved_);
}

void Replica::serve(std::string_view message, Reply reply) {
  if (!exists()) return reply(std::nullopt);
  const auto answer = std::make_shared<std::optional<std::string>>();
  around_.run(
      around_.apply_worker,
      [this, answer, request = std::string(message), whole_from = whole_from()] {
        served_whole_from_ = std::max(whole_from, applier_->position().whole_from);
        *answer = source_.answer(request);
      },
      [answer, reply = std::move(reply)] { reply(std::move(*answer)); });
}

void Replica::install(const Staging& staging, const Checkpoint& checkpoint,
                      std::function<void()> then) {
  const std::uint64_t life = around_.random();
  const auto swap = [this, checkpoint, life, names = staging.names()] {
    applier_.emplace(around_.disk, checkpoint);
    source_.begin_life(life);
    Checkpoint under_way = checkpoint;
    under_way.installs = true;
    under_way.image = names;
    must(queue::store::write_format_file(around_.disk, queue::store::kReplicaFormat));
    write_checkpoint(around_.disk, under_way, {});
    finish_install(around_.disk, &under_way);
  };
  const auto swapped = [this, checkpoint, life, then = std::move(then)] {
    applying_since_.reset();
    life_ = life;
    begin_at(checkpoint);
    then();
  };
  install_ = [this, swap, swapped] {
    applying_since_ = around_.clock.now_ms();
    around_.run(around_.apply_worker, swap, swapped);
  };
  proceed();
}

void Replica::begin_with(std::function<void()> job, std::function<void()> then) {
  const auto first = std::make_shared<Checkpoint>();
  around_.run(
      around_.apply_worker,
      [this, first, job = std::move(job)] {
        job();
        *first = open_checkpoint(around_.disk);
        applier_.emplace(around_.disk, *first);
      },
      [this, first, then = std::move(then)] {
        begin_at(*first);
        then();
      });
}

void Replica::begin_at(const Checkpoint& checkpoint) {
  applied_ = checkpoint;
  target_ = given_ = saved_ = checkpoint.place.index;
  maybe_applied_ = 0;
  if (!log_.has(checkpoint.place)) log_.reset(checkpoint.place);
}

bool is_replica(Disk& disk) {
  const std::vector<std::string> names = must(disk.list());
  return std::any_of(names.begin(), names.end(), [](const std::string& name) {
    return name.starts_with(kCheckpointTwin) ||
           (name.starts_with(kOwnPrefix) && name.ends_with(".log"));
  });
}

void begin_replica(Disk& disk, const Checkpoint& checkpoint) {
  const std::vector<std::string> names = list_replicated(disk);
  must(queue::store::write_format_file(disk, queue::store::kReplicaFormat));
  write_checkpoint(disk, checkpoint, {names.begin(), names.end()});
}

WholeLog apply_whole_log(Disk& disk) {
  Applier applier(disk, open_checkpoint(disk));
  const std::uint64_t from = applier.position().place.index;
  if (applier.position().origin == 0)
    throw ReplicaError("was still fetching its first files, and has none");
  const FoundLog log = open_log(disk, applier.position().place);
  for (const LoggedEntry& logged : log.entries) {
    if (logged.entry.place.index > from) applier.apply(load_entries(disk, {&logged, 1})[0]);
  }
  if (applier.position().place.index < applier.position().whole_from)
    throw ReplicaError("was still catching up, and its files are not whole");
  write_checkpoint(disk, applier.position(), applier.take_unsynced());
  return {applier.position(), log.synced > log.last()};
}

void end_replica(Disk& disk) {
  // Without its other files the checkpoint still says what the directory is, so it goes last.
  for (const bool last : {false, true}) {
    for (const std::string& name : must(disk.list())) {
      if (name.starts_with(kOwnPrefix) && name.starts_with(kCheckpointTwin) == last)
        must(disk.remove(name));
    }
    must(queue::store::write_format_file(disk, queue::store::kDirectoryFormat));
    must(disk.sync_directory());
  }
}

}  // namespace leveret::replication
