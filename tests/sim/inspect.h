#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "queue/store/disk/disk.h"
#include "tests/sim/ledger.h"

namespace leveret::sim {

struct Inspected {
  FoundQueues queues;
  bool damage_found = false;     // other than what a crash left unfinished
  bool damage_reported = false;  // or that
  std::string damaged_file;
  std::map<std::uint32_t, std::uint64_t> journal_ends;  // by file
};

// What a restart would find, without changing anything.
Inspected inspect(queue::store::Disk& disk);

}  // namespace leveret::sim
