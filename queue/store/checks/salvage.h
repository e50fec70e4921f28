#pragma once

#include <map>
#include <vector>

#include "queue/store/disk/disk.h"
#include "queue/store/disk/file_name.h"
#include "queue/store/queue_state.h"
#include "queue/store/saved_state.h"

namespace leveret::queue::store {

// Pages that the saved state does not speak of, put together from what is in the segments: those
// written since the state, and where no copy of it is whole, all of the queues that it does not
// speak of any more. What is left of the journal decides: messages that it has are not in the
// pages, nor those that it says are settled. But where the state is not whole, a message that was
// settled before the journal begins comes back: nobody can tell.
std::map<StoreId, QueueState> salvage_pages(Disk& disk, const std::vector<FileName>& files,
                                            const LoadedState& state);

}  // namespace leveret::queue::store
