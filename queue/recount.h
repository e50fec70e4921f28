#pragma once

#include <string>
#include <vector>

#include "queue/queue_counts.h"
#include "queue/queue_parts.h"

namespace leveret::queue {

// Recounts the messages in memory and the lists of the pages, and compares the result with the
// queue's figures. Returns the first difference as a clause; empty: there is none.
std::string recount_queue(QueueParts& parts, const QueueBalance& sums);
// The same for the contents of a page that is only on the disk. `page` may be null.
std::string check_page(const Page* page, const std::vector<LoadedMessage>& messages);

}  // namespace leveret::queue
