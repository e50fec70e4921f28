#pragma once

#include <string>

#include "server/tools/ctl/migrate/move_report.h"

namespace leveret::ctl::migration {

// Moves the messages, with a shovel for each queue that decide_move() releases, and a bounded
// number at a time. Every step can be repeated after an Outage. Functions throw Outage or Failure.
class Mover {
 public:
  using Time = Job::Time;

  // The arguments must outlive this object.
  Mover(const Settings& settings, OldBroker& from, const NewBroker& to, Definitions& definitions)
      : settings_(settings),
        old_(from),
        new_(to),
        watch_(settings, from, to, definitions, shovels_) {}

  QueueWatch& watch() { return watch_; }
  MoveReport report() { return {settings_, old_, new_, watch_, shovels_}; }

  // Removes the shovels of an earlier run, and imports the definitions.
  void prepare();
  // Starts and stops shovels. Returns within about a second, unless a broker is slow.
  void step();
  // Stops and deletes all shovels, and saves the balances.
  void remove_shovels();

 private:
  void read_shovels();
  void note_progress(Job& job, const ShovelStatus& shovel);
  void finish(const ShovelStatus& shovel);
  // Whether --parallel and the connection limits allow one more shovel.
  bool has_room(const std::string& vhost) const;
  bool should_stop(Job& job, const ShovelStatus& shovel, bool others_wait);
  void stop_shovels();
  void start_shovels();
  void start(Job& job);
  void test_connection(const QueueName& queue);

  const Settings& settings_;
  OldBroker& old_;
  const NewBroker& new_;
  Shovels shovels_;
  QueueWatch watch_;
  QueueName last_started_;
  bool connection_works_ = false;
};

}  // namespace leveret::ctl::migration
