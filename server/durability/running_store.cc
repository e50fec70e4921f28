#include "server/durability/running_store.h"

#include <algorithm>
#include <bit>
#include <chrono>
#include <random>
#include <spdlog/spdlog.h>
#include <stdexcept>
#include <utility>

#include "queue/store/posix_disk.h"
#include "queue/store/store_progress.h"
#include "server/broker.h"
#include "server/loop/loop.h"
#include "server/process/processors.h"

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
constexpr std::chrono::seconds kSlowSyncsEvery{60};

std::uint64_t draw() {
  thread_local std::random_device device;
  return std::uint64_t{device()} << 32 | device();
}

void report(const Damage& damage) {
  spdlog::error(
      "damage in {} at offset {}, {} bytes: {}; what stood there is lost, the rest is kept",
      damage.file.empty() ? "the data directory" : damage.file, damage.offset, damage.bytes,
      damage.what);
}

}  // namespace

DurableStore::DurableStore(const std::string& directory, const config::Durability& durability,
                           std::uint64_t journal_most, const Clock& clock)
    : durability_(durability), worker_(std::make_unique<queue::store::ThreadWorker>()) {
  auto disk = queue::store::open_posix_disk(directory);
  if (!disk) throw std::runtime_error(disk.error().what);
  disk_ = std::move(*disk);
  Store::Options options;
  if (const auto space = disk_->space()) {
    const std::uint64_t share = std::min(space->total / kFilePart, journal_most / kFiles);
    options.journal_file_bytes =
        std::min(std::clamp(share, kFileBytesMin, kFileBytesMax), space->file_max);
    options.segment_bytes = space->file_max / 2;
  }
  options.journal_bytes = kFiles * options.journal_file_bytes;
  options.reserve_bytes = std::bit_floor(std::min(options.journal_file_bytes, kReserveBytesMax));
  options.random = draw;
  options.on_failed = [this](const std::string& what) { on_failed(what); };
  options.on_damage = report;
  options.recovery.threads = available_processors();
  options.recovery.progress = queue::store::StoreProgress(
      "reading the journal", clock, [](const auto& line) { spdlog::info("{}", line); });
  options.on_disk_trouble = [](const std::string& what) {
    spdlog::warn("{}; trying again later", what);
  };
  const auto begin = std::chrono::steady_clock::now();
  try {
    store_ = std::make_unique<Store>(*disk_, clock, *worker_, std::move(options));
  } catch (const queue::store::StoreError& error) {
    throw std::runtime_error("data directory " + directory + ": " + error.what());
  }
  const queue::store::Recovered& found = store_->recovered();
  for (const Damage& damage : found.damages) report(damage);
  for (const Damage& cut : found.cuts) {
    spdlog::warn(
        "{}: {} bytes at offset {} were not written completely when the broker or the machine went "
        "down; cut off, nothing confirmed was in them",
        cut.file, cut.bytes, cut.offset);
  }
  std::uint64_t paged = 0;
  for (const auto& [id, queue] : found.queues) {
    for (const queue::Page& page : queue.pages) paged += page.count;
  }
  spdlog::info("store in {}: {} messages in the journal ({} MiB read), {} in pages; took {} ms",
               directory, found.messages, found.journal_bytes >> 20, paged,
               std::chrono::duration_cast<std::chrono::milliseconds>(
                   std::chrono::steady_clock::now() - begin)
                   .count());
}

DurableStore::~DurableStore() {
  stop();
}

void DurableStore::attach(Broker& broker) {
  broker_ = &broker;
  std::vector<queue::store::QueueStore*> stores;
  std::vector<std::function<void(std::function<void()>)>> posts;
  for (std::uint16_t i = 0; i < broker.loop_count(); ++i) {
    Loop& loop = broker.loop(i);
    const auto post = [&loop](std::function<void()> task) {
      std::vector<Mail> mail;
      mail.emplace_back(Task([task = std::move(task)](Loop&) { task(); }));
      loop.deliver(std::move(mail));
    };
    loop.set_store(*this, store_->make_queue_store(post));
    stores.push_back(&loop.store());
    posts.emplace_back(post);
  }
  store_->set_loops(std::move(stores), std::move(posts));
}

void DurableStore::start() {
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
  options.on_durable = [this] { wake_waiting(); };
  options.on_failed = [this] {
    on_failed(store_->journal().failure().value_or("the journal failed"));
  };
  options.on_space = [this](bool there_is_some) { note_full(!there_is_some); };
  options.on_rotated = [this] { store_->save_state(false); };
  options.on_slow = [this](std::chrono::milliseconds took) { on_slow_sync(took); };
  journal_thread_ = std::make_unique<JournalThread>(store_->journal(), std::move(options));
  journal_thread_->note_written();
  if (store_->recovered().state_incomplete) store_->save_state(true);
}

void DurableStore::stop() {
  if (journal_thread_ == nullptr) return;
  journal_thread_.reset();
  worker_.reset();
  if (!failed()) store_->journal().close();
}

queue::store::JournalPosition DurableStore::confirmed() const {
  const queue::store::Journal& journal = store_->journal();
  const bool fsync = durability_.mode == config::Durability::Mode::kFsync;
  return std::min(fsync ? journal.durable() : journal.written(),
                  held_from_.load(std::memory_order_seq_cst));
}

queue::store::JournalPosition DurableStore::hold_confirms() {
  const Lock lock(held_mutex_);
  const queue::store::JournalPosition from = store_->journal().written();
  held_.insert(from);
  held_from_.store(*held_.begin(), std::memory_order_seq_cst);
  return from;
}

void DurableStore::release_confirms(queue::store::JournalPosition held) {
  {
    const Lock lock(held_mutex_);
    held_.erase(held_.find(held));
    held_from_.store(held_.empty() ? kNotHeld : *held_.begin(), std::memory_order_seq_cst);
  }
  wake_waiting();
}

void DurableStore::wake_waiting() {
  for (std::uint16_t i = 0; i < broker_->loop_count(); ++i) broker_->loop(i).wake_if_waiting();
}

void DurableStore::written(bool waited_for) {
  if (waited_for && durability_.mode == config::Durability::Mode::kFsync) {
    journal_thread_->want_sync();
  } else {
    journal_thread_->note_written();
  }
}

void DurableStore::on_slow_sync(std::chrono::milliseconds took) {
  const Lock lock(slow_mutex_);
  ++slow_syncs_;
  slowest_sync_ = std::max(slowest_sync_, took);
  const auto now = std::chrono::steady_clock::now();
  const bool told = slow_syncs_told_at_ != std::chrono::steady_clock::time_point{};
  if (told && now < slow_syncs_told_at_ + kSlowSyncsEvery) return;
  spdlog::warn(
      "the disk is slow: {} syncs of the journal took more than {} ms, the slowest {} ms; confirms "
      "wait for them, and a power cut may undo acknowledgements of as long",
      slow_syncs_, JournalThread::kSlowSync.count(), slowest_sync_.count());
  slow_syncs_told_at_ = now;
  slow_syncs_ = 0;
  slowest_sync_ = {};
}

void DurableStore::not_written() {
  if (const auto failure = store_->journal().failure()) on_failed(*failure);
}

void DurableStore::note_full(bool full) {
  if (store_->journal().failure()) return;
  full_.fetch_add(full ? 1 : -1, std::memory_order_acq_rel);
  broker_->store_space_changed();
}

bool DurableStore::has_room(std::uint64_t bytes) const {
  // There is always a file of this size ahead; what does not fit gets one of its own.
  const std::uint64_t file_bytes = store_->journal_file_bytes();
  if (bytes < file_bytes / 2) return true;
  const auto space = disk_->space();
  if (!space) return true;
  return space->free > bytes + file_bytes && space->file_max / 2 > bytes;
}

void DurableStore::on_failed(const std::string& what) {
  if (failed_.exchange(true, std::memory_order_acq_rel)) return;
  spdlog::critical("{}: nothing can be made durable any more, the broker ends", what);
  if (broker_ != nullptr) broker_->store_failed();
}

}  // namespace leveret::server
