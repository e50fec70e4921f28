#include "server/ha/replication/replica.h"

#include <algorithm>
#include <set>
#include <utility>

#include "queue/store/format_file.h"
#include "server/runtime/process/log_area.h"

namespace leveret::replication {
namespace {

std::uint64_t free_bytes_of(Disk& disk) {
  const auto space = disk.space();
  return space ? space->free : UINT64_MAX;
}

}  // namespace

Replica::Replica(const Surroundings& around, Events events)
    : Replica(around, std::move(events), open_checkpoint(around.disk)) {}

Replica::Replica(const Surroundings& around, Events events, const StoredCheckpoint& stored)
    : around_(around),
      events_(std::move(events)),
      applied_(stored.position),
      log_(around, applied_.place),
      life_(around.random()),
      applier_(std::in_place, around.disk, applied_, Manifest::parse(stored.manifest)),
      source_(around.disk, life_,
              {[this] {
                 Checkpoint position = applier_->position();
                 position.whole_from = std::max(position.place.index, served_whole_from_);
                 return position;
               },
               [this](const std::string& name) {
                 around_.post([this, name] { events_.damaged(name); });
               },
               [this] { return applier_->manifest() ? applier_->manifest()->bytes() : ""; }}),
      maybe_applied_(log_.highest_index()),
      given_(applied_.place.index),
      saved_(given_),
      saved_at_(around.clock.now_ms()),
      free_bytes_(free_bytes_of(around.disk)) {
  // A broker would write format 1, which lets earlier releases in.
  if (exists() && !open_if_there(around.disk, queue::store::kFormatFileName, Disk::OpenMode::kRead))
    must(queue::store::write_format_file(around.disk, queue::store::kReplicaFormat));
  // Only now can an old copy of a file be recognized: the log is about to write its newest part.
  const auto expected =
      expected_files(around.disk, stored, log_.entries(), log_.lost().value_or(Place()));
  set_difference(stored.difference);
  if (expected && difference_.empty()) set_difference(check_and_set_aside(around.disk, *expected));
}

void Replica::tick() {
  // A start applies the log from the checkpoint, and the node cannot lead meanwhile.
  constexpr MonotonicMs kCheckpointEveryMs = 10'000;
  if (must_save_ || applied_.place.index <= saved_ ||
      around_.clock.now_ms() - saved_at_ < kCheckpointEveryMs)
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

void Replica::check_files(std::function<void()> then) {
  wants_check_ = true;
  checking_.push_back(std::move(then));
  proceed();
}

void Replica::accept_files() {
  wants_check_ = accepts_files_ = true;
  proceed();
}

void Replica::run_check() {
  struct Result {
    std::string difference;
    bool has_adopted = false;
  };
  const auto result = std::make_shared<Result>();
  const bool accepts = std::exchange(accepts_files_, false);
  wants_check_ = false;
  applying_since_ = around_.clock.now_ms();
  around_.run(
      around_.apply_worker,
      [this, result, accepts] {
        result->has_adopted = accepts || !applier_->manifest();
        if (result->has_adopted) return applier_->adopt_files();
        result->difference = check_and_set_aside(around_.disk, *applier_->manifest());
      },
      [this, result, accepts, waiting = std::exchange(checking_, {})] {
        applying_since_.reset();
        if (accepts) difference_.clear();
        must_save_ = must_save_ || result->has_adopted;
        set_difference(result->difference);
        for (const auto& then : waiting) then();
        proceed();
        events_.applied();
      });
}

void Replica::inspect(std::function<void(const Applier&)> job, std::function<void()> then) {
  around_.run(
      around_.apply_worker, [this, job = std::move(job)] { job(*applier_); }, std::move(then));
}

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
  return std::max(applied_.whole_from, std::min(maybe_applied_, log_.highest_index()));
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

bool Replica::wants_checkpoint(bool idle) const {
  const std::uint64_t applied = applied_.place.index;
  if (must_save_ || applied <= saved_) return must_save_;
  // Small entries take more of the log, and of memory, than their payloads.
  constexpr std::uint64_t kBytesOfAnEntry = 1024;
  const std::uint64_t unsaved =
      log_.bytes_after(saved_) - log_.bytes_after(applied) + (applied - saved_) * kBytesOfAnEntry;
  // Each start begins a log file, however little the last one holds.
  const std::uint64_t files = log_.files_after(saved_) - log_.files_after(applied);
  return std::max(unsaved, files * around_.sizes.log_file) >= around_.sizes.checkpoint ||
         (idle && !settling_.empty());
}

void Replica::proceed() {
  if (applying_since_) return;
  if (install_ && !saving_) return std::exchange(install_, nullptr)();
  if (wants_check_ && !paused_ && exists() && is_whole()) return run_check();
  const bool idle = paused_ || given_ >= target_;
  if (!saving_ && !paused_ && wants_checkpoint(idle)) save_checkpoint();
  if (!idle) return apply_some();
  if (saving_) return;
  for (const auto& then : std::exchange(settling_, {})) then();
}

void Replica::apply_some() {
  std::vector<LoggedEntry> entries = log_.run(given_, target_, 4 * around_.sizes.entry);
  given_ += entries.size();
  applying_since_ = around_.clock.now_ms();
  const auto reached = std::make_shared<std::pair<Checkpoint, bool>>();
  around_.run(
      around_.apply_worker,
      [this, reached, entries = std::move(entries)] {
        for (const Entry& entry : load_entries(around_.disk, entries)) applier_->apply(entry);
        *reached = {applier_->position(), applier_->take_missed_file() || !applier_->manifest()};
      },
      [this, reached] {
        applying_since_.reset();
        applied_ = reached->first;
        wants_check_ = wants_check_ || (reached->second && difference_.empty());
        proceed();
        events_.applied();
      });
}

// The syncs may take long, and the applier goes on meanwhile.
void Replica::save_checkpoint() {
  saving_ = true;
  must_save_ = false;
  measure_free_space();
  const auto stored =
      std::make_shared<StoredCheckpoint>(StoredCheckpoint{applied_, "", difference_});
  const auto unsynced = std::make_shared<std::set<std::string>>();
  const auto saved = [this, index = applied_.place.index] {
    saving_ = false;
    saved_ = index;
    saved_at_ = around_.clock.now_ms();
    trim_log();
    proceed();
  };
  around_.run(
      around_.apply_worker,
      [this, stored, unsynced] {
        *unsynced = applier_->take_unsynced();
        if (applier_->manifest()) stored->manifest = applier_->manifest()->bytes();
      },
      [this, stored, unsynced, saved] {
        around_.run(
            around_.sync_worker, [=, this] { write_checkpoint(around_.disk, *stored, *unsynced); },
            saved);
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
  const auto list = decode<ListRequest>(message);
  if (!list || list->names_only || !exists() || !is_whole() || paused_)
    return answer(message, std::move(reply));
  // An image must not carry the damage of these files to another node.
  check_files(
      [this, request = std::string(message), reply = std::move(reply)] { answer(request, reply); });
}

void Replica::answer(std::string_view message, Reply reply) {
  if (!exists() || !difference_.empty()) return reply(std::nullopt);
  const auto answer = std::make_shared<std::optional<std::string>>();
  around_.run(
      around_.apply_worker,
      [this, answer, request = std::string(message), whole_from = whole_from()] {
        served_whole_from_ = std::max(whole_from, applier_->position().whole_from);
        *answer = source_.answer(request);
      },
      [answer, reply = std::move(reply)] { reply(std::move(*answer)); });
}

void Replica::install(const Staging& staging, const Listing& image, std::function<void()> then) {
  const std::uint64_t life = around_.random();
  const Checkpoint& checkpoint = image.checkpoint;
  const auto swap = [this, stored = StoredCheckpoint{checkpoint, image.manifest}, life,
                     names = staging.names()] {
    applier_.emplace(around_.disk, stored.position, Manifest::parse(stored.manifest));
    source_.begin_life(life);
    install_image(around_.disk, stored, names);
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
        *first = open_checkpoint(around_.disk).position;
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
  difference_.clear();
  must_save_ = false;
  wants_check_ = true;
  if (!log_.has(checkpoint.place)) log_.reset(checkpoint.place);
}

}  // namespace leveret::replication
