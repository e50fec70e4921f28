#include "server/core/control/queues/queue_homes.h"

#include <algorithm>
#include <numeric>

namespace leveret::server {
namespace {

// A client usually consumes from its temporary queues itself, so its first few share a loop.
constexpr std::uint64_t kQueuesTogether = 8;
// Two queues are often a queue and its dead-letter queue, which are cheaper on one loop.
constexpr std::uint64_t kLastingQueuesTogether = 2;

// Each round gives every loop one queue. Queues often come in sets, such as a busy queue with its
// retry and dead-letter queues, and a fixed order could give all busy ones to the same loop. So the
// rounds are shifted until the distance between a loop's queues is no multiple of 2, 3 or 5.
std::uint16_t loop_in_turn(std::uint16_t first, std::uint64_t number, std::size_t loops) {
  std::size_t distance = loops;
  while (std::gcd(distance, 2U * 3 * 5) != 1) ++distance;
  const std::uint64_t shift = number / loops * distance % loops;
  return static_cast<std::uint16_t>((first + number + loops - shift) % loops);
}

}  // namespace

std::uint16_t QueueHomes::take_home() {
  return loop_in_turn(0, homes_taken_++, slots_.size());
}

std::uint16_t QueueHomes::choose_home(Declarer& client, std::uint16_t loop,
                                      bool is_temporary) const {
  if (client.queues_created++ > 0) {
    if (client.queues_created <= (is_temporary ? kQueuesTogether : kLastingQueuesTogether))
      return client.first_home;
    // The first home gets no further temporary queue until the other loops have as many.
    while (true) {
      const auto next = loop_in_turn(client.first_home, ++client.queues_dealt, slots_.size());
      const bool is_ahead = is_temporary && client.queues_dealt < kQueuesTogether * slots_.size();
      if (next != client.first_home || !is_ahead) return next;
    }
  }
  // The home is not simply the client's loop: where publishers and consumers connect in turn, one
  // loop has all consumers, and the publishers would move there, too.
  const auto emptiest =
      std::min_element(slots_.begin(), slots_.end(),
                       [](const Slots& a, const Slots& b) { return a.used() < b.used(); });
  const bool here = slots_[loop].used() == emptiest->used();
  const auto home = here ? loop : static_cast<std::uint16_t>(emptiest - slots_.begin());
  client.first_home = home;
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
