#pragma once

#include <deque>
#include <functional>
#include <map>
#include <string>
#include <utility>

#include "server/ha/replication/environment.h"
#include "tests/sim/manual_worker.h"
#include "tests/sim/sim_clock.h"
#include "tests/unit/store/fake_disk.h"

namespace leveret::replication {

// The environment of one process, on one thread. A failure of the replica is thrown.
struct Rig {
  static constexpr Sizes kSmall{256, 512, 1024, 8192, 0, 512, 2048};

  Rig(Disk& disk, queue::store::Random& random)
      : env{disk,
            clock,
            workers[0],
            workers[1],
            workers[2],
            workers[3],
            kSmall,
            [this](std::function<void()> task) { tasks.push_back(std::move(task)); },
            [&random] { return random(); },
            [this](const std::string&, const std::string& message) { sent.push_back(message); },
            [](const std::string& what) { throw ReplicaError(what); }} {}

  // Returns false if there was nothing to do.
  bool step() {
    bool busy = !tasks.empty();
    for (; !tasks.empty(); tasks.pop_front()) tasks.front()();
    for (sim::ManualWorker& worker : workers) {
      busy = busy || !worker.idle();
      worker.run_one();
    }
    return busy;
  }
  void settle() {
    while (step()) {
    }
  }

  sim::SimClock clock;
  sim::ManualWorker workers[4];
  std::deque<std::function<void()>> tasks;
  std::deque<std::string> sent;
  const Environment env;
};

using Files = std::map<std::string, std::string>;

inline Files files_of(Disk& disk) {
  Files files;
  for (const std::string& name : list_replicated(disk))
    files[name] = must(read_entire_file(disk, name));
  return files;
}

}  // namespace leveret::replication
