#include "server/core/durability/running_store.h"

#include <algorithm>
#include <bit>
#include <chrono>
#include <map>
#include <stdexcept>
#include <utility>

#include "queue/store/disk/file_name.h"
#include "queue/store/disk/posix_disk.h"
#include "queue/store/store_progress.h"
#include "queue/stream/segment.h"
#include "server/runtime/loop/loop.h"
#include "server/runtime/process/log_area.h"
#include "server/runtime/process/processors.h"

namespace leveret::server {
namespace {

using queue::store::Damage;
using queue::store::JournalThread;
using queue::store::Store;

constexpr std::uint64_t kFileBytesMin = 1u << 20;
constexpr std::uint64_t kFileBytesMax = 32u << 20;
// A journal file is at most this part of the file system, the whole journal eight files.
constexpr std::uint64_t kFilePart = 64;
constexpr std::uint64_t kFiles = 8;
// What it takes to go on on a full disk: acknowledgements, and two copies of the state of some
// 100,000 queues.
constexpr std::uint64_t kReserveBytesMax = 16u << 20;

// Settlements that nobody waits for are on stable storage after this long at most, and a bit.
constexpr std::chrono::milliseconds kSettleDelay{15};

// How often a slow disk is told of.
constexpr MonotonicMs kSlowSyncsEvery = 60'000;

void report(const Damage& damage) {
  log_of(LogArea::kStore)
      .error(
          "damage in {} at offset {}, {} bytes: {}; the data in that range is lost, the rest is "
          "kept",
          damage.file.empty() ? "the data directory" : damage.file, damage.offset, damage.bytes,
          damage.what);
}

// Call this before recovery, because a process that runs out of memory cannot say why it ended.
void warn_of_large_journal(queue::store::Disk& disk, const std::vector<std::string>& names,
                           std::uint64_t planned_bytes) {
  std::uint64_t bytes = 0;
  for (const std::string& name : names) {
    const auto parsed = queue::store::FileName::parse(name);
    if (!parsed || parsed->kind != queue::store::FileKind::kJournal) continue;
    const auto file = disk.open(name, queue::store::Disk::OpenMode::kRead);
    if (const auto size = file ? (*file)->size() : file.error()) bytes += *size;
  }
  // Under load, a journal also exceeds its planned size for a while.
  if (bytes / 2 <= planned_bytes) return;
  log_of(LogArea::kStore)
      .warn(
          "the journal has {} MiB, but the memory watermark is meant for {} MiB; if this start "
          "runs out of memory, raise the memory limit until the queues are shorter",
          bytes >> 20, planned_bytes >> 20);
}

// Returns the segment files that are missing at the start of a stream. Retention removes an index
// before its segment, so an index that is left shows that somebody else has deleted the file.
std::vector<std::string> find_deleted_stream_heads(const std::vector<std::string>& names) {
  using queue::stream::Segment;
  std::map<std::uint64_t, std::uint64_t> first_offsets;  // by stream
  std::vector<Segment> indexed;
  for (const std::string& name : names) {
    const auto segment = Segment::named(name);
    if (!segment) continue;
    if (name == segment->file(".index")) indexed.push_back(*segment);
    if (name != segment->log_file()) continue;
    std::uint64_t& first = first_offsets.try_emplace(segment->stream, segment->begin).first->second;
    first = std::min(first, segment->begin);
  }
  std::vector<std::string> deleted;
  for (const Segment& segment : indexed) {
    if (segment.begin < first_offsets[segment.stream]) deleted.push_back(segment.log_file());
  }
  return deleted;
}

void log_raised_format(std::uint32_t format) {
  log_of(LogArea::kStore)
      .info(
          "the store format is raised to {}; releases earlier than {} can no longer open this data",
          format, queue::store::first_release_reading(format));
}

}  // namespace

RunningStore::RunningStore(Loops& loops, const std::string& directory,
                           const config::Durability& durability, std::uint64_t journal_most,
                           const Events& events, const Replicated& replicated)
    : durability_(durability),
      clock_(loops.control().clock()),
      disk_(replicated.disk),
      worker_(std::make_unique<queue::store::ThreadWorker>()) {
  if (disk_ == nullptr) {
    auto disk = queue::store::open_posix_disk(directory);
    if (!disk) throw std::runtime_error(disk.error().what);
    own_disk_ = std::move(*disk);
    disk_ = own_disk_.get();
  }
  const bool in_cluster = replicated.on_damage != nullptr;
  Store::Options options;
  std::uint64_t reserve_bytes = kReserveBytesMax;
  if (const auto space = disk_->space()) {
    const std::uint64_t share = std::min(space->total / kFilePart, journal_most / kFiles);
    options.journal_file_bytes =
        std::min(std::clamp(share, kFileBytesMin, kFileBytesMax), space->file_max);
    options.segment_bytes = space->file_max / 2;
    reserve_bytes = std::min(
        {reserve_bytes, std::max(space->total / kFilePart, kFileBytesMin), space->file_max});
  }
  options.journal_bytes = kFiles * options.journal_file_bytes;
  // A cluster node has a reserve of its own, also while it follows.
  options.reserve_bytes = in_cluster ? 0 : std::bit_floor(reserve_bytes);
  options.random = queue::store::draw_random;
  options.on_failed = [this](const std::string& what) { commit_point_->fail(what); };
  options.on_damage = [replicated](const Damage& damage) {
    if (replicated.on_damage) replicated.on_damage(damage);
    replicated.on_loss();
    report(damage);
  };
  options.recovery.on_flaw = replicated.on_damage;
  options.recovery.use_spare_copies = true;
  options.recovery.threads = available_processors();
  options.recovery.progress = queue::store::StoreProgress(
      "reading the journal", clock_,
      [](const auto& line) { log_of(LogArea::kStore).info("{}", line); });
  options.on_clock_step = [this](std::int64_t step_ms) {
    const bool is_stored = store_->format() >= queue::store::kSharedBodyFormat;
    log_of(LogArea::kStore)
        .warn("the system clock was set {} by {} s; delays and TTLs continue unchanged{}",
              step_ms > 0 ? "forward" : "back", std::abs(step_ms) / 1000,
              is_stored ? ""
                        : " only until the next start or change of leader, because store format 4 "
                          "is held back");
  };
  options.clock_lead_ms = replicated.clock_lead_ms;
  if (options.clock_lead_ms != 0) {
    log_of(LogArea::kStore)
        .warn(
            "the system clock is {} s ahead of the clock that has written this data; delays and "
            "TTLs continue unchanged",
            options.clock_lead_ms / 1000);
  }
  options.on_format_raised = log_raised_format;
  options.on_disk_trouble = [](const std::string& what) {
    log_of(LogArea::kStore).warn("{}; trying again later", what);
  };
  if (const auto names = disk_->list()) {
    warn_of_large_journal(*disk_, *names, journal_most);
    for (const std::string& name : find_deleted_stream_heads(*names)) {
      replicated.on_loss();
      log_of(LogArea::kStore)
          .error("{} is missing, so its stream has lost its oldest messages", name);
    }
  }
  const auto begin = clock_.now_ms();
  try {
    store_ = std::make_unique<Store>(*disk_, clock_, *worker_, options);
    streams_ = std::make_unique<queue::stream::StreamStore>(
        *disk_, *stream_writer_, *stream_reader_,
        queue::stream::StreamStore::Options{options.segment_bytes, queue::store::draw_random,
                                            options.on_damage, options.on_disk_trouble,
                                            options.on_failed, &store_->budget(),
                                            &store_->journal().reserve(), replicated.on_damage});
  } catch (const std::runtime_error& error) {
    throw std::runtime_error("data directory " + directory + ": " + error.what());
  }
  commit_point_ = std::make_unique<CommitPoint>(loops, *store_,
                                                durability.mode == config::Durability::Mode::kFsync,
                                                calls(events, replicated));
  if (const std::int64_t behind_ms = store_->clock().behind_at_start(); behind_ms > 0) {
    log_of(LogArea::kStore)
        .warn(
            "the system clock is {} s behind the stored messages, so the downtime does not count "
            "toward their delays and TTLs; check the clock",
            behind_ms / 1000);
  }
  const queue::store::Recovered& found = store_->recovered();
  if (!found.damages.empty()) replicated.on_loss();
  for (const Damage& damage : found.damages) report(damage);
  // The first state of a store is saved before any record, so recovery cannot call this damage.
  if (found.state_number > 0 && found.journal_files.empty()) {
    log_of(LogArea::kStore)
        .warn(
            "the data directory has no journal file; if journal-*.log was deleted, its messages "
            "are "
            "lost: restore a backup, and exclude this directory from log clean-ups");
  }
  if (found.from_spare_copies > 0) {
    log_of(LogArea::kStore)
        .warn("{} messages of damaged or missing files were recovered from copies in other files",
              found.from_spare_copies);
  }
  for (const Damage& cut : found.cuts) {
    log_of(LogArea::kStore)
        .warn(
            "{}: {} bytes at offset {} were not written completely when the broker or the machine "
            "went "
            "down; cut off, nothing confirmed was in them",
            cut.file, cut.bytes, cut.offset);
  }
  std::uint64_t paged = 0;
  for (const auto& [id, queue] : found.queues) {
    for (const queue::Page& page : queue.pages) paged += page.count;
  }
  log_of(LogArea::kStore)
      .info("store in {}: {} messages in the journal ({} MiB read), {} in pages; took {} ms",
            directory, found.messages, found.journal_bytes >> 20, paged, clock_.now_ms() - begin);
  log_of(LogArea::kStore)
      .info("the store format is {}; release {} and later ones read it", store_->format(),
            queue::store::first_release_reading(store_->format()));
}

RunningStore::~RunningStore() {
  stop();
}

CommitPoint::Calls RunningStore::calls(const Events& events, const Replicated& replicated) {
  const std::function<bool()> sync_here = [this] { return journal_thread_->sync_here(); };
  return {
      .written =
          [this](bool waited_for) {
            waited_for ? journal_thread_->want_sync() : journal_thread_->note_written();
          },
      .sync_here = replicated.start_sync ? nullptr : sync_here,
      .space_changed = events.space_changed,
      .failed =
          [failed = events.failed](const std::string& what) {
            log_of(LogArea::kStore)
                .critical("{}: data can no longer be stored, so the broker exits", what);
            failed();
          },
      .start_sync = replicated.start_sync,
      .synced = [this](std::chrono::microseconds took) { on_synced(took); },
  };
}

void RunningStore::start() {
  JournalThread::Options options;
  using Mode = config::Durability::Mode;
  switch (durability_.mode) {
    case Mode::kFsync:
      options.mode = JournalThread::Mode::kWhenWanted;
      options.interval = kSettleDelay;
      break;
    case Mode::kInterval:
      options.mode = JournalThread::Mode::kInterval;
      options.interval = std::chrono::milliseconds(durability_.interval_ms);
      break;
    case Mode::kOs:
      options.mode = JournalThread::Mode::kNever;
      break;
  }
  options.on_durable = [this] { commit_point_->wake_waiting(); };
  options.on_failed = [this] {
    commit_point_->fail(store_->journal().failure().value_or("the journal failed"));
  };
  options.on_space = [this](bool there_is_some) { commit_point_->note_full(!there_is_some); };
  options.on_rotated = [this] { store_->save_state(false); };
  options.on_synced = [this](std::chrono::microseconds took) {
    // A sync that only repeats an asynchronous one would lower the average time.
    const CommitPoint::Position counted = commit_point_->synced_asynchronously();
    if (counted == 0 || store_->journal().durable() > counted) on_synced(took);
  };
  journal_thread_ = std::make_unique<JournalThread>(store_->journal(), std::move(options));
  journal_thread_->note_written();
  if (store_->recovered().state_incomplete) store_->save_state(true);
}

void RunningStore::stop() {
  if (journal_thread_ == nullptr) return;
  commit_point_->stop();
  journal_thread_.reset();
  worker_.reset();
  stream_reader_.reset();
  stream_writer_.reset();
  if (commit_point_->failed()) return;
  store_->journal().note_clock(store_->clock().now());
  store_->journal().close();
}

void RunningStore::on_synced(std::chrono::microseconds took) {
  {
    const Lock lock(slow_mutex_);
    sync_times_.add(static_cast<std::uint64_t>(took.count()));
  }
  const auto whole = std::chrono::duration_cast<std::chrono::milliseconds>(took);
  if (whole > JournalThread::kSlowSync) on_slow_sync(whole);
}

void RunningStore::on_slow_sync(std::chrono::milliseconds took) {
  const Lock lock(slow_mutex_);
  ++slow_syncs_;
  slowest_sync_ = std::max(slowest_sync_, took);
  const auto now = clock_.now_ms();
  if (now < tell_slow_at_) return;
  log_of(LogArea::kStore)
      .warn(
          "the disk is slow: {} of the journal's syncs took more than {} ms, the slowest {} ms; "
          "confirms are delayed, and a power cut may undo the acks that wait for a sync",
          slow_syncs_, JournalThread::kSlowSync.count(), slowest_sync_.count());
  tell_slow_at_ = now + kSlowSyncsEvery;
  slow_syncs_ = 0;
  slowest_sync_ = {};
}

}  // namespace leveret::server
