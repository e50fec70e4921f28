#include "queue/store/journal_thread.h"

#include <optional>
#include <utility>

#include "protocol/base/thread.h"

namespace leveret::queue::store {
namespace {

using std::chrono::milliseconds;
using std::chrono::steady_clock;

// How often a full disk is asked whether it has room again.
constexpr milliseconds kSpaceRetry{250};
constexpr milliseconds kForever{1000 * 60 * 60};
// When nothing was synced for this long it is written down up to where it was.
constexpr milliseconds kQuiet{50};

}  // namespace

JournalThread::JournalThread(Journal& journal, Options options)
    : journal_(journal),
      options_(std::move(options)),
      known_file_(journal.current_file()),
      thread_(start_thread("journal", [this] { run(); })),
      preparer_(start_thread("journal-next", [this] { prepare_files(); })) {}

JournalThread::~JournalThread() {
  {
    const Lock lock(mutex_);
    stop_ = true;
  }
  wake_.ring();
  wake_preparer_.notify_one();
  thread_.join();
  preparer_.join();
}

void JournalThread::want_sync() {
  if (options_.mode != Mode::kWhenWanted) return note_written();
  if (wanted_.exchange(true, std::memory_order_acq_rel)) return;
  wake_.ring();
}

void JournalThread::note_written() {
  if (noted_at_.load(std::memory_order_relaxed) != 0) return;
  steady_clock::rep nothing = 0;
  const steady_clock::rep now = steady_clock::now().time_since_epoch().count();
  if (!noted_at_.compare_exchange_strong(nothing, now)) return;
  if (!looks_soon_) wake_.ring();
}

void JournalThread::sync() {
  wanted_.store(false, std::memory_order_release);
  noted_at_.store(0, std::memory_order_release);
  const auto begin = steady_clock::now();
  tell(journal_.sync(), begin);
}

bool JournalThread::sync_here() {
  const auto begin = steady_clock::now();
  const std::optional<bool> synced = journal_.try_sync();
  if (!synced) return false;
  tell(*synced, begin);
  // It looks after the files, and notes the place when there is nothing more to do.
  note_written();
  return true;
}

void JournalThread::tell(bool synced, steady_clock::time_point begin) {
  if (!synced && journal_.failure()) return options_.on_failed();
  if (sync_refused_.exchange(!synced) == synced) options_.on_space(synced);
  if (!synced) return try_again_later();
  options_.on_durable();
  options_.on_synced(
      std::chrono::duration_cast<std::chrono::microseconds>(steady_clock::now() - begin));
}

void JournalThread::try_again_later() {
  // As if something was written that is to be synced then.
  const auto written = steady_clock::now() + kSpaceRetry - options_.interval;
  noted_at_.store(written.time_since_epoch().count(), std::memory_order_release);
}

void JournalThread::look_for_rotation() {
  if (const std::uint32_t file = journal_.current_file(); file != known_file_) {
    known_file_ = file;
    options_.on_rotated();
  }
  if (journal_.prepared()) return;
  {
    const Lock lock(mutex_);
    next_wanted_ = true;
  }
  wake_preparer_.notify_one();
}

void JournalThread::prepare_files() {
  Lock lock(mutex_);
  while (true) {
    wake_preparer_.wait_for(lock.native(), out_of_space_ ? kSpaceRetry : kForever,
                            [this]() LV_REQUIRES(mutex_) { return stop_ || next_wanted_; });
    if (stop_) return;
    next_wanted_ = false;
    lock.unlock();
    prepare();
    lock.lock();
  }
}

void JournalThread::prepare() {
  if ((journal_.prepared() && !out_of_space_) || journal_.failure()) return;
  const bool prepared = journal_.prepare();
  if (journal_.failure()) return options_.on_failed();
  if (prepared == out_of_space_) {
    out_of_space_ = !prepared;
    options_.on_space(prepared);
  }
}

void JournalThread::run() {
  using Time = steady_clock::time_point;
  bool failed = false;
  auto note_at = steady_clock::now();
  const auto written_at = [this]() -> std::optional<Time> {
    const steady_clock::rep at = noted_at_.load();
    if (at == 0) return std::nullopt;
    return Time(steady_clock::duration(at));
  };
  while (true) {
    wake_.clear();
    const bool stopping = stop_;
    const auto since = written_at();
    const bool due = since && steady_clock::now() >= *since + options_.interval;
    const bool sync_now = !failed && (stopping || wanted_.load(std::memory_order_acquire) ||
                                      (options_.mode != Mode::kNever && due));
    if (sync_now) {
      sync();
      note_at = steady_clock::now() + kQuiet;
    } else if (due) {
      noted_at_.store(0, std::memory_order_release);
    }
    if (!failed) look_for_rotation();
    if (!failed && steady_clock::now() >= note_at) {
      note_at = Time::max();
      journal_.note_synced();
    }
    if (!failed && journal_.failure()) {
      failed = true;
      note_at = Time::max();
      // Nobody may have asked for what failed: zeros ahead, notes.
      options_.on_failed();
    }
    if (stopping) return;
    // More writes are likely after a sync. The flag is stored before noted_at_ is read, and
    // note_written() does it the other way round.
    looks_soon_ = sync_now && options_.mode == Mode::kWhenWanted;
    const auto left = looks_soon_ ? written_at().value_or(steady_clock::now()) : written_at();
    Time until = std::min(note_at, steady_clock::now() + kForever);
    if (left) until = std::min(until, *left + options_.interval);
    wake_.wait_until(until);
  }
}

}  // namespace leveret::queue::store
