#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "tests/sim/cluster/brokers.h"
#include "tests/sim/cluster/tampering.h"

namespace leveret::sim {

// One simulation: three or five nodes and a warm standby get faults and operator commands for some
// seconds, and then recover. A run is determined by its seed.
class World {
 public:
  struct Tally {
    std::uint64_t confirmed = 0, takeovers = 0, faults = 0, changes_of_members = 0;
    std::uint64_t differences = 0;  // runs in which a node has found that its files differ
    std::uint64_t discards = 0;     // runs in which a node has deleted its files to make room
    std::uint64_t refusals = 0;     // runs in which a connection has reached another node
  };

  explicit World(std::uint64_t seed);
  // Throws Violation.
  void run(Tally* tally);

 private:
  Machine& add_machine(const std::string& name, const std::string& source = "");
  void step();
  void inject_fault();
  void cut_network(const Machine& machine);
  void move(Machine& machine);
  void swap_addresses(Machine& one, Machine& other);
  void skew_clock(Machine& machine);
  void limit_disk(Machine& machine);
  void rot(Machine& machine);
  void tamper_with_files();
  void restore_old_directory();
  void run_until_equal();
  void operate();
  void heal();
  void check_logs();
  // How far the time of the running broker is ahead of the true time.
  std::int64_t time_error_ms() const;
  void check_standby_is_usable();
  // Returns an empty string if all members and the standby have the leader's files.
  std::string difference();

  Machine& any_machine();
  const cluster::Members* members() const;
  bool chance(unsigned percent) { return queue::store::chance(random_, percent); }
  std::uint64_t below(std::uint64_t n) { return queue::store::below(random_, n); }
  MonotonicMs some_ms(std::uint64_t most) { return static_cast<MonotonicMs>(below(most)); }

  Random random_;
  SimClock clock_;
  Network network_{random_, clock_};
  Machine::Shared shared_;
  config::ClusterSettings settings_;
  std::deque<Machine> machines_;  // the first one is the standby
  Brokers brokers_{random_};

  MonotonicMs heals_at_;
  bool healed_ = false;
  std::uint64_t steps_a_fault_;
  MonotonicMs cuts_end_at_ = 0;
  // At most one disk rots or is lost.
  bool may_lose_data_ = true;
  std::string rotten_file_;
  bool awaits_audit_ = false;  // the rotten file must be repaired even if no broker reads it
  Machine* victim_ = nullptr;  // the machine whose files are tampered with
  Snapshot old_files_;         // an earlier state of the victim's files
  bool has_tampered_ = false;
  bool has_found_difference_ = false;
  bool has_discarded_ = false;
  Machine* skewed_ = nullptr;  // the one machine whose clock may be wrong
  Machine* wiped_ = nullptr;
  std::uint64_t wiped_id_ = 0;
  bool standby_was_usable_ = false;
  std::uint64_t faults_ = 0;

  std::map<std::uint64_t, std::pair<std::uint64_t, std::uint64_t>>
      committed_;                                 // term and size, by index
  std::map<std::uint64_t, std::string> leaders_;  // by term
  std::map<std::string, std::uint64_t> checked_;  // by node: the last index that was checked
  std::uint64_t changes_of_members_ = 0;
};

}  // namespace leveret::sim
