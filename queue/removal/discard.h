#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "config/model/discard_reasons.h"

namespace leveret::queue {

using config::DiscardReason;

// Messages that have left the broker unconsumed for one reason.
struct Discard {
  DiscardReason reason = DiscardReason::kUndeliverable;
  std::uint64_t count = 1;
  // A client has asked for this, or its protocol prescribes it. It is counted, but it is no loss.
  bool intended = false;
  // The messages were on their way from the queue to its dead-letter exchange.
  bool dead_letter = false;
  // Completes "They were dropped, because ..." if the reason alone says too little. It must be a
  // string literal.
  std::string_view because = {};
  bool can_be_kept = true;  // False: no report may point to leveret.discarded.

  bool is_like(const Discard& other) const {
    return reason == other.reason && intended == other.intended &&
           dead_letter == other.dead_letter && because == other.because;
  }
};

// Keeps one element for each kind of discard, so only the first message of a kind allocates.
inline void merge_discard(const Discard& added, std::vector<Discard>* all) {
  if (added.count == 0) return;
  for (Discard& known : *all) {
    if (!known.is_like(added)) continue;
    known.count += added.count;
    return;
  }
  all->push_back(added);
}

}  // namespace leveret::queue
