#pragma once

#include <cstdint>
#include <memory>

#include "tests/sim/workload.h"

namespace leveret::sim {

// One simulation: a few lives of a broker on the same disk, each ended by a crash, the last one by
// draining every queue. The same seed does the same.
class Simulation {
 public:
  // How often the rarer paths of the store have run.
  struct Coverage {
    std::uint64_t runs = 0;
    std::uint64_t pages_moved = 0;
    std::uint64_t shared_images = 0;
    std::uint64_t crashes_in_compaction = 0;
    std::uint64_t starts_with_shared_images = 0;
    std::uint64_t starts_with_journal_pages = 0;
    std::uint64_t starts_with_former_journals = 0;
    std::uint64_t crashes_with_offloaded = 0;
    std::uint64_t starts_with_offloaded = 0;
    std::uint64_t starts_with_dead_pages = 0;
  };

  // `selects`: see Plan.
  Simulation(std::uint64_t seed, Coverage& coverage, bool selects = false);
  Simulation& with_stragglers() {
    plan_.has_stragglers = true;
    plan_.body_max = 300;
    return *this;
  }
  Simulation& with_offloading() {
    plan_.offloads = true;
    return *this;
  }
  // Throws Violation.
  void run();

 private:
  using FakeDisk = queue::store::FakeDisk;

  // Starts a life from what is on the disk; crashes on the way perhaps.
  void boot();
  void live();
  void inject_fault();
  void fill_disk();
  void end_life(bool power_cut);
  void rot();

  bool chance(unsigned percent) { return queue::store::chance(random_, percent); }
  std::uint64_t below(std::uint64_t n) { return queue::store::below(random_, n); }
  Workload workload() { return {*life_, random_, clock_, plan_}; }

  Coverage& coverage_;
  queue::store::Random random_;
  FakeDisk disk_;
  SimClock clock_;
  Ledger ledger_;
  Plan plan_;
  std::unique_ptr<Life> life_;
  Crash crash_;
  bool booted_before_ = false;
  bool rots_ = false;
  bool power_was_cut_ = false;
  bool sync_failed_ = false;
};

}  // namespace leveret::sim
