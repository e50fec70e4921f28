#pragma once

#include <cstdint>
#include <functional>

#include "queue/store/verify.h"
#include "queue/stream/survey.h"

// The streams' part of --verify and --repair, for a directory that nobody uses.

namespace leveret::queue::stream {

// Reads every chunk, and adds messages, files and damage to what the store has found.
DiskFailure verify_streams(Disk& disk, store::Verification* found);
// Writes the segments that `found` names anew with what can be read, and renames the damaged files
// as the store does.
DiskFailure repair_streams(Disk& disk, const store::Verification& found,
                           const std::function<std::uint64_t()>& random);

}  // namespace leveret::queue::stream
