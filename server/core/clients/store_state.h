#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "server/runtime/loop/loop.h"

// What a protocol with detailed outcomes needs to know about the store and the queues. The
// functions and their callbacks run on `loop`.
namespace leveret::server {

// See Store::allow_trailers().
bool may_store_trailers(const Loop& loop);
// The journal has no space, so outcomes come only when somebody frees some.
bool outcomes_are_stalled(const Loop& loop);
// Whether the disk can take messages of this total size and still record settlements.
bool disk_can_spare(const Loop& loop, std::uint64_t bytes);
// Runs `then` later, when the messages that are now in the queue have been confirmed. It never runs
// if the store fails.
void after_confirms(Loop& loop, const QueueId& queue, const Task& then);

// For a queue that gets a durable message. It logs once for each queue that is neither durable nor
// temporary.
void warn_unless_durable(Loop& loop, const QueueId& queue);

struct PublishRefusal {
  bool is_store_failure = false;  // otherwise a queue is at its length limit
  std::string queue = {};         // empty: it is not known
};
// For a message that was refused. `queue`: its destination, if it had only one. then() runs at
// once or later, and no input is held back meanwhile.
void explain_refusal(Loop& loop, const std::optional<QueueId>& queue,
                     const std::function<void(Loop&, const PublishRefusal&)>& then);

}  // namespace leveret::server
