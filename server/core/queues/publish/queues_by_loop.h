#pragma once

#include <cstdint>
#include <vector>

#include "protocol/base/ids.h"

namespace leveret::server {

// What each queue of a fan-out counts against its publisher's bytes in flight. For a small message
// with a wide fan-out, its places in the queues take far more memory than the message.
inline constexpr std::uint64_t kBytesPerPlace = 64;

// Item i has the queues of loop i in their original order, and may be empty.
using QueuesByLoop = std::vector<std::vector<QueueId>>;

inline QueuesByLoop group_by_loop(const std::vector<QueueId>& queues, std::uint16_t loop_count) {
  QueuesByLoop groups(loop_count);
  for (const QueueId& id : queues) {
    std::vector<QueueId>& group = groups[id.loop];
    // Queues are spread evenly, so twice the average is almost always enough.
    if (group.empty()) group.reserve(2 * queues.size() / loop_count);
    group.push_back(id);
  }
  return groups;
}

}  // namespace leveret::server
