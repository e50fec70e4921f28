#include "server/broker_progress.h"

#include <string>
#include <utility>

#include "server/core/durability/turn_journal.h"

namespace leveret::server {

void watch_broker(ProgressWatch& watch, Loops& loops, RunningStore& store,
                  const config::Durability& durability) {
  constexpr MonotonicMs kLoopLimitMs = 10'000;
  constexpr MonotonicMs kDiskLimitMs = 20'000;
  for (std::uint16_t i = 0; i <= loops.count(); ++i) {
    Loop& loop = loops.at(i);
    const std::string name =
        i == loops.count() ? "the control loop" : "event loop " + std::to_string(i);
    watch.watch_thread(name + " does not answer", kLoopLimitMs,
                       [&loop](const auto& task) { loop.post([task](Loop&) { task(); }); });
    if (i == loops.count()) break;
    watch.watch("the journal has no disk space left, even for acknowledgements", kLoopLimitMs,
                /*is_hang=*/false, [&journal = journal_of(loop)] { return journal.is_stuck(); });
  }
  watch.watch_thread("the store does not read or write its pages", kDiskLimitMs,
                     [&store](const auto& task) { store.worker().post_first(task); });

  using Mode = config::Durability::Mode;
  if (durability.mode == Mode::kOs) return;
  const MonotonicMs interval_ms = durability.mode == Mode::kInterval ? durability.interval_ms : 0;
  watch.watch("the journal is not being synced to the disk", kDiskLimitMs + interval_ms,
              /*is_hang=*/true, [&store, before = queue::store::JournalPosition{0}]() mutable {
                const queue::store::Journal& journal = store.store().journal();
                const auto durable = journal.durable();
                // Some file systems refuse a sync when they are full.
                return std::exchange(before, durable) == durable && journal.written() > durable &&
                       !store.commit_point().full();
              });
}

}  // namespace leveret::server
