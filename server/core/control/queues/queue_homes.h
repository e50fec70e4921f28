#pragma once

#include <cstddef>
#include <cstdint>
#include <unordered_map>
#include <vector>

#include "protocol/base/ids.h"

namespace leveret::server {

// Decides on which loop a new queue lives, and gives it a place there.
class QueueHomes {
 public:
  // What is remembered of a client that declares queues.
  struct Declarer {
    std::uint64_t queues_created = 0;
    std::uint64_t queues_dealt = 0;  // those of them that went to the next loop in turn
    std::uint16_t first_home = 0;
  };

  explicit QueueHomes(std::uint16_t loops) : slots_(loops) {}

  // Loops in turn, for queues that no client declares.
  std::uint16_t take_home();
  // For a queue that is not exclusive. `loop`: the client's. A client's first two queues go to
  // the loop with the fewest queues, and its further ones to all loops in turn.
  std::uint16_t choose_home(Declarer& client, std::uint16_t loop, bool is_temporary) const;
  // No id is given twice, although places are.
  QueueId take_queue_id(std::uint16_t loop);
  void release(const QueueId& id) { slots_[id.loop].free.push_back(id.index); }

 private:
  struct Slots {
    std::uint32_t next = 0;
    std::vector<std::uint32_t> free;
    std::size_t used() const { return next - free.size(); }
    std::unordered_map<std::uint32_t, std::uint32_t> generations;
  };

  std::vector<Slots> slots_;  // by loop
  std::uint64_t homes_taken_ = 0;
};

}  // namespace leveret::server
