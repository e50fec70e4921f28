#pragma once

#include <cstddef>
#include <cstdint>
#include <stdexcept>
#include <vector>

#include "queue/message_queue.h"
#include "server/loop/loop.h"

namespace leveret::server {

// Walks through the ready messages of a queue, those on the disk included, without delivering or
// marking any. For a thread that may block; the queue's loop gives it a moment for each batch.
// Failures, such as the end of a queue, are thrown as std::runtime_error.
class QueueBrowser {
 public:
  QueueBrowser(Loops& loops, const QueueId& queue) : home_(loops.at(queue.loop)), queue_(queue) {}

  // The next ones in the order of delivery. Empty: all have been shown that were ready at the first
  // call and still are.
  std::vector<queue::Entry> next();
  // Drops those that are still ready, and returns how many once that is durable.
  std::uint64_t remove(const std::vector<queue::Entry>& shown);

 private:
  Loop& home_;
  const QueueId queue_;
  queue::MessageQueue::Cursor cursor_;
};

// Adds the messages to a queue up to the first that it has no room for, and returns how many once
// they are as safe as a confirm would say. Threads and failures as above.
std::size_t put_into_queue(Loops& loops, const QueueId& queue,
                           const std::vector<queue::MessageRef>& messages);

}  // namespace leveret::server
