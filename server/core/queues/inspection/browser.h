#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <stdexcept>
#include <string>
#include <vector>

#include "config/model/arguments.h"
#include "queue/command_types.h"
#include "queue/memory/memory_claim.h"
#include "server/runtime/loop/loop.h"

namespace leveret::server {

struct BrowsedBatch {
  std::vector<queue::Entry> entries;  // They have one priority. There may be none before the end.
  queue::Cursor next;
  bool is_end = false;
  std::string read_error = {};  // If it is not empty, the same step may be tried again later.
};
// One step through the ready messages of a queue that is not a stream: up to `most` of them, or one
// page. then() runs on `home`, the queue's loop, at once or later. Empty: the queue is gone.
void browse_batch(Loop& home, const QueueId& queue, queue::Cursor cursor, std::size_t most,
                  const std::function<void(std::optional<BrowsedBatch>)>& then);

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
  // The next unacked messages and kept dead letters, by seq. Empty: there are no more.
  // REQUIRES: next() or continue_at() was called.
  std::vector<queue::HeldEntry> next_held();

  // Lets another browser of the same queue go on where this one has stopped. Any values are safe.
  struct Bookmark {
    bool in_held = false;  // All ready messages have been shown.
    std::uint64_t levels_done = 0;
    std::uint64_t after = 0;  // a seq, or an offset of a stream
    std::uint64_t end = 0;    // leaves out the messages that came after the first call of next()
  };
  // REQUIRES: `shown` is from the latest batch.
  Bookmark bookmark_after(const queue::Entry& shown) const;
  void continue_at(const Bookmark& bookmark);

  // Call it before these are copied to another queue. Returns the indexes of those that are still
  // ready.
  // No client and no other move gets a message of the queue until remove() or the destructor.
  std::vector<std::size_t> begin_move(std::span<const queue::Entry> shown);
  // Drops those that are still ready, and returns how many once that is durable.
  std::uint64_t remove(const std::vector<queue::Entry>& shown, bool moved = false,
                       const std::string& user = "");

 private:
  // For a queue of large messages: waits a while until there is memory for working with them.
  void claim_memory();
  std::vector<queue::Entry> next_of_stream();

  Loop& home_;
  const QueueId queue_;
  queue::Cursor cursor_;
  std::uint64_t offset_ = 0;
  std::optional<std::shared_ptr<const queue::MemoryClaim>> claim_;  // set by claim_memory()
  struct Move;
  std::shared_ptr<Move> move_;                        // see begin_move()
  std::optional<std::uint64_t> stream_end_;           // at the first call
  std::optional<MessageSeq> held_after_;              // set once the ready messages are done
  std::optional<std::vector<MessageSeq>> held_left_;  // the next one is last
};

// Adds the messages to a queue up to the first that it has no room for, and returns how many once
// they are as safe as a confirm would say. That includes those that the queue has dropped as
// duplicates, whose indexes are added to *duplicates. Threads and failures as above.
std::size_t put_into_queue(Loops& loops, const QueueId& queue,
                           const std::vector<queue::MessageRef>& messages,
                           std::vector<std::size_t>* duplicates = nullptr);

// What a queue can take before it reaches a length limit.
struct SpareCapacity {
  std::string name;
  std::uint64_t consumers = 0;
  // These two are negative if the queue exceeds its limit.
  std::int64_t messages = 0;
  std::int64_t body_bytes = 0;
  bool has_zero_ttl = false;  // A message expires unless a consumer takes it at once.
};
// Threads and failures as above.
SpareCapacity spare_capacity_of(Loops& loops, const QueueId& queue);

// See QueueView. Threads and failures as above.
MonotonicMs oldest_published_at(Loops& loops, const QueueId& queue);
std::uint64_t stored_bytes_in(Loops& loops, const QueueId& queue);

// How many messages a stream would lose at once with these settings. Threads and failures as above.
std::uint64_t stream_would_drop(Loops& loops, const QueueId& stream,
                                const config::QueueSettings& settings);

}  // namespace leveret::server
