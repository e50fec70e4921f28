#include "server/core/durability/commit_point.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "server/core/durability/turn_journal.h"

namespace leveret::server {

CommitPoint::CommitPoint(Loops& loops, queue::store::Store& store, bool syncs_for_confirms,
                         Calls calls)
    : loops_(loops),
      store_(store),
      syncs_for_confirms_(syncs_for_confirms),
      calls_(std::move(calls)) {
  std::vector<queue::store::QueueStore*> stores;
  std::vector<std::function<void(std::function<void()>)>> posts;
  for (std::uint16_t i = 0; i < loops.count(); ++i) {
    Loop& loop = loops.at(i);
    posts.emplace_back([&loop](std::function<void()> task) {
      loop.post([task = std::move(task)](Loop&) { task(); });
    });
    auto& journal = loop.add_part<TurnJournal>(loop, *this, store.make_queue_store(posts.back()));
    stores.push_back(&journal.store());
  }
  store.set_loops(std::move(stores), std::move(posts));
  if (calls_.start_sync) {
    async_sync_ = std::make_shared<AsyncSync>(
        [this](std::function<void()> done) { return start_async_sync(std::move(done)); },
        [this] { finish_async_sync(); });
  }
}

void CommitPoint::stop() {
  if (async_sync_) async_sync_->stop();
}

void CommitPoint::written(bool waited_for) const {
  if (waited_for && async_sync_) async_sync_->request();
  calls_.written(waited_for && !async_sync_);
}

bool CommitPoint::start_async_sync(std::function<void()> done) {
  async_target_ = store_.journal().written();
  async_began_us_ = loops_.control().clock().now_us();
  return calls_.start_sync(std::move(done));
}

// This must not take the journal's lock: a writer may hold it while it waits for this thread.
void CommitPoint::finish_async_sync() {
  async_durable_.store(async_target_, std::memory_order_seq_cst);
  wake_waiting();
  if (calls_.synced)
    calls_.synced(std::chrono::microseconds(loops_.control().clock().now_us() - async_began_us_));
}

queue::store::JournalPosition CommitPoint::confirmed() const {
  const queue::store::Journal& journal = store_.journal();
  const Position reached = syncs_for_confirms_
                               ? std::max(journal.durable(), synced_asynchronously())
                               : journal.written();
  return std::min(reached, held_from_.load(std::memory_order_seq_cst));
}

queue::store::JournalPosition CommitPoint::hold_confirms() {
  const Lock lock(held_mutex_);
  const queue::store::JournalPosition from = store_.journal().written();
  held_.insert(from);
  held_from_.store(*held_.begin(), std::memory_order_seq_cst);
  return from;
}

void CommitPoint::release_confirms(queue::store::JournalPosition held) {
  {
    const Lock lock(held_mutex_);
    held_.erase(held_.find(held));
    held_from_.store(held_.empty() ? kNotHeld : *held_.begin(), std::memory_order_seq_cst);
  }
  wake_waiting();
}

void CommitPoint::wake_waiting() {
  for (std::uint16_t i = 0; i < loops_.count(); ++i) journal_of(loops_.at(i)).wake_if_waiting();
}

void CommitPoint::note_full(bool full) {
  if (store_.journal().failure()) return;
  store_.budget().note_full(full);
  calls_.space_changed();
}

void CommitPoint::fail(const std::string& what) {
  if (failed_.exchange(true, std::memory_order_acq_rel)) return;
  for (std::uint16_t i = 0; i < loops_.count(); ++i) {
    loops_.at(i).post([](Loop& loop) { journal_of(loop).fail(); });
  }
  calls_.failed(what);
}

}  // namespace leveret::server
