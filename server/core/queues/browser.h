#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <stdexcept>
#include <vector>

#include "queue/message_queue.h"
#include "server/runtime/loop/loop.h"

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
  // Of a stream, whose entries have their offsets as seqs: where next() goes on.
  void seek(std::uint64_t offset) { offset_ = offset; }
  // Call it before these are copied to another queue. It lasts until remove().
  void begin_move(std::span<const queue::Entry> shown);
  // Drops those that are still ready, and returns how many once that is durable.
  std::uint64_t remove(const std::vector<queue::Entry>& shown, bool moved = false);

 private:
  std::vector<queue::Entry> next_of_stream();

  Loop& home_;
  const QueueId queue_;
  queue::MessageQueue::Cursor cursor_;
  std::uint64_t offset_ = 0;
  std::optional<std::uint64_t> stream_end_;  // at the first call
};

// Adds the messages to a queue up to the first that it has no room for, and returns how many once
// they are as safe as a confirm would say. Threads and failures as above.
std::size_t put_into_queue(Loops& loops, const QueueId& queue,
                           const std::vector<queue::MessageRef>& messages);

// How many messages a stream would lose at once with these settings. Threads and failures as above.
std::uint64_t stream_would_drop(Loops& loops, const QueueId& stream,
                                const config::QueueSettings& settings);

}  // namespace leveret::server
