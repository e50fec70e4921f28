#pragma once

#include <cstdint>
#include <functional>

#include "queue/store/checks/verify.h"
#include "queue/store/disk/disk.h"

namespace leveret::queue::store {

// Makes a damaged store sound: what can be read stays, the rest is set aside.
//
// Every damaged stretch is copied to `damaged`, as FILE-OFFSET.bin, and damaged states as a whole,
// as NAME.damaged. Then everything that stood in
// the journal or in a damaged segment is written to new files, these are read back, and a saved
// state that begins with them takes the place of the old one, in one step; only then are damaged
// files renamed to NAME.damaged, and those that are replaced removed. So an interruption at
// any point leaves a store that another repair makes sound, and loses nothing.
//
// Messages may be marked as redelivered that were never delivered, since marks may be lost.
//
// `found`: what verify() has said; not sound and no refusal. An error leaves the store as it was,
// but for files that nothing needs.
DiskFailure repair(Disk& disk, Disk& damaged, const Verification& found,
                   const std::function<std::uint64_t()>& random, const Progress& progress);

}  // namespace leveret::queue::store
