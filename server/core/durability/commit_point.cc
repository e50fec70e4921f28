#include "server/core/durability/commit_point.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "server/core/durability/turn_journal.h"

namespace leveret::server {

CommitPoint::CommitPoint(Loops& loops, queue::store::Store& store, queue::store::Disk& disk,
                         bool syncs_for_confirms, Calls calls)
    : loops_(loops),
      store_(store),
      disk_(disk),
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
}

queue::store::JournalPosition CommitPoint::confirmed() const {
  const queue::store::Journal& journal = store_.journal();
  return std::min(syncs_for_confirms_ ? journal.durable() : journal.written(),
                  held_from_.load(std::memory_order_seq_cst));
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
  full_.fetch_add(full ? 1 : -1, std::memory_order_acq_rel);
  calls_.space_changed();
}

bool CommitPoint::has_room(std::uint64_t bytes) const {
  // There is always a file of this size ahead; what does not fit gets one of its own.
  const std::uint64_t file_bytes = store_.journal_file_bytes();
  if (bytes < file_bytes / 2) return true;
  const auto space = disk_.space();
  if (!space) return true;
  return space->free > bytes + file_bytes && space->file_max / 2 > bytes;
}

void CommitPoint::fail(const std::string& what) {
  if (failed_.exchange(true, std::memory_order_acq_rel)) return;
  for (std::uint16_t i = 0; i < loops_.count(); ++i) {
    loops_.at(i).post([](Loop& loop) { journal_of(loop).fail(); });
  }
  calls_.failed(what);
}

}  // namespace leveret::server
