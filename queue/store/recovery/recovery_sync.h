#pragma once

#include <cstdint>
#include <vector>

#include "queue/store/journal.h"

// Makes the files durable that recovery has read. `files` lists all files of the store.
namespace leveret::queue::store {

// A process that was killed left what it wrote last to the kernel. From now on it is relied on.
DiskFailure make_durable(Disk& disk, const std::vector<FileName>& files, std::uint32_t state_number,
                         const std::vector<Journal::FileInfo>& journal, const JournalPlace& synced);

// A state whose write or sync was refused may be whole in the kernel's cache and nowhere else, and
// another sync does not change that. Returns whether the state is known to be on the disk.
bool write_state_again(Disk& disk, const std::vector<FileName>& files, std::uint32_t state_number);

}  // namespace leveret::queue::store
