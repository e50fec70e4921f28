#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "server/core/queues/inspection/browser.h"
#include "server/management/api/messages/sender.h"

namespace leveret::server {

struct VhostView;

// Puts copies of discarded messages into queues, in the form in which they were published. It
// fills the queues directly, so a message that finds no place is reported, and is not discarded a
// second time. The caller removes the originals. It is used by the thread of the call.
class Restoration {
 public:
  // By default, a message goes to the queue that discarded it. One that had no queue is routed.
  struct Options {
    std::optional<std::string> destination;  // a queue that gets all messages
    bool routes_all = false;
    bool dry_run = false;
  };
  Restoration(Call& call, Options options) : call_(call), options_(std::move(options)) {}

  // Handles one batch from the front of *entries, and advances the span past it. Returns the
  // entries whose copies are as safe as confirmed messages. Throws ApiError.
  std::vector<queue::Entry> restore_some(std::span<const queue::Entry>* entries);
  // Writes the field "destinations".
  void write_destinations(JsonWriter& out) const;

 private:
  struct Copy {
    queue::MessageRef message;
    std::optional<std::string> queue_name = {};  // empty: its exchange chooses the queues
    bool was_queued = false;
    std::vector<QueueId> queues = {};
    std::size_t duplicates = 0;  // queues that have a message with its deduplication value
    std::string problem = {};    // if set, the original stays
  };
  struct Target {
    SpareCapacity room;
    bool is_current = false;  // `room` was read for this batch
    // Lasts for the request, so that a later message does not overtake a refused one.
    std::string problem;
  };
  struct Tally {
    std::uint64_t messages = 0;
    std::uint64_t consumers = 0;
  };

  Copy prepare(const queue::Message& kept);
  // Sets the queues of the first copies, and drops those that would keep the loop too long.
  void find_queues(std::vector<Copy>* copies) const;
  // Runs on a loop. Returns the work that rules have spent.
  static std::uint64_t route(Loop& loop, const VhostView& vhost, Copy* copy);
  Target& target(const QueueId& id);
  // Takes room in all queues of the copy, or in none.
  void reserve_room(Copy* copy);
  void send(std::vector<Copy>* copies);
  void send_to(const QueueId& id, const std::vector<Copy*>& copies);
  void count(const Copy& copy);

  Call& call_;
  const Options options_;
  Sender sender_{call_};
  std::map<QueueId, Target> targets_;
  std::map<std::pair<std::string, std::string>, Tally> tallies_;  // by problem and queue
};

}  // namespace leveret::server
