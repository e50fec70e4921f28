#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include "server/core/queues/publish/publishing.h"

namespace leveret::exchange {
class DeduplicationClaims;
}  // namespace leveret::exchange

namespace leveret::server {

// As publish_to_queues(), for a message that has met a deduplicating exchange. It decides the
// claims and stores their keys. A duplicate is confirmed when its original is durable, and nacked
// if its original is refused. `waits_for_room`: as in publish_or_wait().
//
// REQUIRES: `loop` has routed the message in the task that calls this. DuplicateConfirms relies on
// that.
Published publish_deduplicated(Loop& loop, const ChannelAddress& from, std::uint64_t seq,
                               const queue::MessageRef& message, const std::vector<QueueId>& queues,
                               const exchange::RouteTables* routes,
                               const std::shared_ptr<exchange::DeduplicationClaims>& claims,
                               bool waits_for_room = false);

}  // namespace leveret::server
