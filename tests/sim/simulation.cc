#include "tests/sim/simulation.h"

#include <algorithm>
#include <array>
#include <cerrno>

#include "server/core/durability/turn_journal.h"
#include "tests/sim/inspect.h"
#include "tests/sim/trace.h"

namespace leveret::sim {

using namespace queue;
using namespace queue::store;

Simulation::Simulation(std::uint64_t seed, Coverage& coverage, bool selects)
    : coverage_(coverage),
      random_(seed),
      disk_(seed),
      plan_(draw_plan(random_)),
      rots_(chance(10)) {
  if (!selects) return;
  add_selection(plan_, random_);
  ledger_.expect_selection(clock_);
}

void Simulation::run() {
  ++coverage_.runs;
  for (const QueuePlan& queue : plan_.queues) {
    ledger_.add_queue(queue.name, queue.settings.delivery_limit.has_value());
  }
  const std::uint64_t lives = 1 + below(4);
  for (std::uint64_t i = 0; i < lives; ++i) {
    boot();
    live();
  }
  boot();
  workload().drain();
  workload().check_disk_is_released(disk_);
}

void Simulation::boot() {
  while (true) {
    FoundQueues found;
    if (booted_before_) {
      rot();
      Inspected inspected = inspect(disk_);
      crash_.damage_reported |= inspected.damage_reported;
      if (inspected.damage_found && !ledger_.damaged()) {
        throw Violation("a crash alone is taken for damage");
      }
      ledger_.check_recovered(inspected.queues, crash_);
      found = std::move(inspected.queues);
    }
    // Dead letters of two lives differ by their times.
    clock_.set_forward(1000);
    clock_.boot(static_cast<MonotonicMs>(below(1'000'000)));
    if (chance(25)) disk_.crash_after(1 + below(10));
    try {
      trace("boot");
      life_ = std::make_unique<Life>(disk_, clock_, random_, ledger_, plan_);
    } catch (const PowerCut&) {
      trace("crash in recovery");
      end_life(chance(50));
      continue;
    }
    disk_.crash_after(0);
    ledger_.take_recovered(found);
    break;
  }
  booted_before_ = true;
  if (life_->store().segments().format() == kCompactFormat) ++coverage_.starts_with_shared_images;
  bool has_journal_page = false;
  for (const auto& [id, queue] : life_->store().recovered().queues) {
    for (const Page& page : queue.pages)
      has_journal_page |= is_journal_segment(page.location.segment);
    if (!queue.offloaded.empty()) ++coverage_.starts_with_offloaded;
    if (std::ranges::any_of(queue.pages, &Page::is_dead)) ++coverage_.starts_with_dead_pages;
  }
  if (has_journal_page) ++coverage_.starts_with_journal_pages;
  if (std::ranges::any_of(disk_.list().value(),
                          [](const std::string& name) { return name.starts_with("segment-4"); }))
    ++coverage_.starts_with_former_journals;
  crash_ = {};
  workload().open_queues();
}

void Simulation::end_life(bool power_cut) {
  if (life_) crash_.durable = life_->journal().durable();
  for (std::size_t i = 0; life_ && i < life_->loops(); ++i) {
    life_->books(i).note_moves();
    const PageCompaction& compaction = server::store_of(life_->loop(i)).compaction();
    coverage_.pages_moved += compaction.pages_moved();
    if (compaction.is_copying()) ++coverage_.crashes_in_compaction;
    server::queues_of(life_->loop(i)).for_each([this](server::QueueHost& host) {
      if (host.core().storage().offloaded_count() > 0) ++coverage_.crashes_with_offloaded;
    });
  }
  if (life_) coverage_.shared_images += life_->store().segments().references_written();
  life_.reset();
  disk_.clear_faults();
  disk_.set_capacity(std::uint64_t{1} << 40);
  // What a failed sync has lost may still be seen for a while.
  const bool dropped = std::exchange(sync_failed_, false);
  crash_.power_cut |= power_cut || dropped;
  power_was_cut_ |= crash_.power_cut;
  if (power_cut) {
    const auto unsynced = static_cast<FakeDisk::Unsynced>(below(4));
    trace("power cut, %d; durable up to %lu", static_cast<int>(unsynced), crash_.durable);
    disk_.crash(random_, {unsynced, chance(70)});
  } else {
    trace("killed%s; durable up to %lu", dropped ? ", caches dropped" : "", crash_.durable);
    disk_.kill();
    if (dropped) disk_.drop_caches();
  }
}

void Simulation::rot() {
  if (!rots_ || !chance(50)) return;
  const auto place = disk_.flip_bit(random_);
  if (!place) return;
  trace("a bit flips in %s at %lu", place->name.c_str(), place->offset);
  ledger_.set_damaged();
  ++crash_.flips;
  // Both copies of a saved state, damaged in the same record, would be too much.
  rots_ = false;
}

void Simulation::inject_fault() {
  using Operation = FakeDisk::Operation;
  constexpr std::array kOperations = {
      Operation::kWrite,         Operation::kSync,   Operation::kAllocate, Operation::kTruncate,
      Operation::kSyncDirectory, Operation::kRename, Operation::kRemove};
  FakeDisk::Fault fault;
  fault.operation = kOperations[below(kOperations.size())];
  fault.nth = 1 + below(40);
  fault.code = chance(70) ? EIO : ENOSPC;
  fault.lasting = chance(30);
  fault.short_bytes = chance(50) ? below(2000) : 0;
  trace("fault: operation %d number %lu fails with %d%s", static_cast<int>(fault.operation),
        fault.nth, fault.code, fault.lasting ? " and for ever" : "");
  if (fault.operation == Operation::kSync) sync_failed_ = true;
  disk_.fail(fault);
}

void Simulation::fill_disk() {
  disk_.set_copies_on_write(chance(50));
  disk_.set_capacity(disk_.bytes_used() + below(2 * plan_.journal_file_bytes));
  trace("the disk is almost full");
}

void Simulation::live() {
  if (chance(60)) disk_.crash_after(1 + below(chance(50) ? 60 : 400));
  if (chance(12)) inject_fault();
  const std::uint64_t fill_at = chance(15) ? below(100) : UINT64_MAX;
  const std::uint64_t steps = 20 + below(200);
  try {
    for (std::uint64_t i = 0; i < steps; ++i) {
      if (i == fill_at) fill_disk();
      if (i == fill_at + 40) disk_.set_capacity(std::uint64_t{1} << 40);
      workload().step();
      // The broker ends soon after a failure.
      if (life_->failed() && chance(20)) break;
    }
    if (chance(20)) life_->sync();
    if (chance(10)) life_->journal().note_synced();
  } catch (const PowerCut&) {
    trace("crash in an operation of the disk");
  }
  end_life(chance(50));
}

}  // namespace leveret::sim
