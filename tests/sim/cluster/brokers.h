#pragma once

#include <cstdint>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "tests/sim/cluster/machine.h"
#include "tests/sim/workload.h"

namespace leveret::sim {

// The brokers that run on leaders, with their clients. The ledger treats each change of leader as a
// power cut: the next leader must have everything that the previous one has confirmed. A replaced
// leader may keep running for a while, and must confirm nothing that its successor lacks.
//
// A broker that waits for the cluster advances the simulation from within that call, so most
// functions are re-entered. Every function may throw Violation.
class Brokers {
 public:
  explicit Brokers(Random& random);

  void add(Machine& machine, std::uint64_t term, std::shared_ptr<cluster::ClusterDisk> disk);
  void end(const Machine& machine);
  // Throws PowerCut if the broker that waits has ended meanwhile.
  void after_waiting() const;
  // With `drains`, the clients empty all queues instead of doing their usual work.
  void work(bool drains);

  // Returns null if no broker is running.
  Machine* leader() const { return current_ == nullptr ? nullptr : current_->machine; }
  bool is_drained() const { return current_ != nullptr && current_->drained; }
  std::uint64_t confirmed() const { return confirmed_; }
  std::uint64_t takeovers() const { return takeovers_; }

  bool expects_damage = false;

 private:
  using JournalEnds = std::map<std::uint32_t, std::uint64_t>;
  struct Books {
    Ledger ledger;
    Plan plan;
  };
  struct Broker {
    Machine* machine = nullptr;
    std::uint64_t term = 0;
    std::shared_ptr<cluster::ClusterDisk> disk;
    Books books = {};
    std::unique_ptr<Life> life = nullptr;
    bool booted = false, ended = false, drained = false;
    bool is_void = false;  // it was replaced, so its records no longer count
    std::optional<JournalEnds> successor_has = {};
  };

  void step(Broker& broker, bool drains);
  void boot(Broker& broker);
  void close_books();
  static void check_fence(const Broker& broker);

  Random& random_;
  SimClock clock_;  // the brokers' own clock, which may jump
  // The records as the last broker has left them.
  Books books_;
  Crash crash_;
  std::list<Broker> all_;
  std::vector<Broker*> waiting_;  // the brokers whose calls are on the stack
  Broker* current_ = nullptr;
  std::uint64_t newest_term_ = 0;
  std::uint64_t confirmed_ = 0;
  std::uint64_t takeovers_ = 0;
};

}  // namespace leveret::sim
