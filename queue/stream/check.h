#pragma once

#include <cstdint>
#include <functional>

#include "queue/store/checks/verify.h"
#include "queue/stream/survey.h"

// The stream checks of --verify and --repair. No broker may be using the data directory.

namespace leveret::queue::stream {

// Reads every chunk, and adds the streams' messages, files and damage to *found.
DiskFailure verify_streams(Disk& disk, store::Verification* found);
// Rewrites each segment that `found` reports as damaged, keeping what can be read. The damaged
// files are renamed in the same way as those of the queue store.
DiskFailure repair_streams(Disk& disk, const store::Verification& found,
                           const std::function<std::uint64_t()>& random);

}  // namespace leveret::queue::stream
