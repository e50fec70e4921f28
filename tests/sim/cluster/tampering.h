#pragma once

#include <map>
#include <string>

#include "tests/sim/plan.h"
#include "tests/unit/store/fake_disk.h"

// What operators and other programs do to a data directory.

namespace leveret::sim {

using Snapshot = std::map<std::string, std::string>;

// Copies all files, including the replica's own.
Snapshot snapshot_of(queue::store::FakeDisk& disk);
void restore_all(queue::store::FakeDisk& disk, const Snapshot& snapshot);

// Removes, truncates or adds a data file, or puts back one or all from the snapshot. While the
// process runs, it only removes or adds one. Returns what it has done.
std::string tamper(queue::store::FakeDisk& disk, const Snapshot& old, bool is_running,
                   Random& random);

}  // namespace leveret::sim
