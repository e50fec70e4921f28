#pragma once

#include <array>
#include <cstdint>
#include <vector>

#include "queue/removal/discard.h"

namespace leveret::server {

using config::DiscardReason;
using queue::Discard;

// Messages by DiscardReason.
using DiscardCounts = std::array<std::uint64_t, config::kDiscardReasonNames.size()>;

// What one queue or exchange has discarded.
struct DiscardTally {
  // Every message that leaves the broker unconsumed is counted here; see
  // queues/discards/discards.h.
  void add(const Discard& discard) {
    totals[index_of(discard.reason)] += discard.count;
    merge_discard(discard, &unreported);
  }

  DiscardCounts totals{};
  std::vector<Discard> unreported;  // what the LossRegister has yet to get
};

}  // namespace leveret::server
