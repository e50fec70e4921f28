#pragma once

#include <cstddef>
#include <cstdint>

#include "tests/sim/life.h"

namespace leveret::sim {

// What clients and threads do to a broker in one life, at random. All of it throws Violation.
class Workload {
 public:
  Workload(Life& life, Random& random, SimClock& clock, Plan& plan)
      : life_(life), random_(random), clock_(clock), ledger_(life.ledger()), plan_(plan) {}

  void open_queues();
  void step();
  // Takes everything out of every queue.
  void drain();
  void check_disk_is_released(queue::store::Disk& disk);

 private:
  void work(std::size_t loop);
  void leave_stragglers();
  void publish(std::size_t loop);
  void settle_some(Clients& clients);
  void ack_elsewhere(std::size_t loop);
  void undeliver(std::size_t loop);
  void replace_queue(std::size_t loop);
  void change_settings(Clients& clients);

  bool chance(unsigned percent) { return queue::store::chance(random_, percent); }
  std::uint64_t below(std::uint64_t n) { return queue::store::below(random_, n); }
  Clients* any_clients(std::size_t loop);

  Life& life_;
  Random& random_;
  SimClock& clock_;
  Ledger& ledger_;
  Plan& plan_;
};

}  // namespace leveret::sim
