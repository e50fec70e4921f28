#pragma once

#include <cstddef>
#include <vector>

#include "server/runtime/loop/call.h"

namespace leveret::server {

// Runs visit(item) on the loop for each item. visit() returns how many objects it has handled, and
// the loop gets a break after each batch of objects. Call it from a thread that may block.
template <typename Item, typename Visit>
void visit_in_batches(Loop& loop, const std::vector<Item>& items, Visit visit) {
  constexpr std::size_t kBatch = 256;
  for (std::size_t at = 0; at < items.size();) {
    call_on(loop, [&](Loop&) {
      for (std::size_t done = 0; at < items.size() && done < kBatch; ++at) done += visit(items[at]);
    });
  }
}

}  // namespace leveret::server
