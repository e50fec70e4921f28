#include "server/core/control/queue_homes.h"

#include <algorithm>

namespace leveret::server {
namespace {

// So many queues that a client declares live on one loop, to which it moves, so that it needs no
// mail. Who declares more does that for others: the next ones live elsewhere.
constexpr std::uint64_t kQueuesTogether = 1024;

}  // namespace

std::uint16_t QueueHomes::take_home() {
  const std::uint16_t home = next_home_;
  next_home_ = static_cast<std::uint16_t>((home + 1) % slots_.size());
  return home;
}

std::uint16_t QueueHomes::choose_home(Declarer& client, std::uint16_t loop) const {
  if (client.queues_created++ % kQueuesTogether > 0) return client.home_of_queues;
  // The home is not simply the client's loop: where publishers and consumers connect in turn, one
  // loop has all consumers, and the publishers would move there, too.
  const auto emptiest =
      std::min_element(slots_.begin(), slots_.end(),
                       [](const Slots& a, const Slots& b) { return a.used() < b.used(); });
  const bool here = slots_[loop].used() == emptiest->used();
  const auto home = here ? loop : static_cast<std::uint16_t>(emptiest - slots_.begin());
  client.home_of_queues = home;
  return home;
}

QueueId QueueHomes::take_queue_id(std::uint16_t loop) {
  Slots& slots = slots_[loop];
  QueueId id;
  id.loop = loop;
  if (slots.free.empty()) {
    id.index = slots.next++;
  } else {
    id.index = slots.free.back();
    slots.free.pop_back();
  }
  id.generation = ++slots.generations[id.index];
  return id;
}

}  // namespace leveret::server
