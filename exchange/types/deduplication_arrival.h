#pragma once

#include <cstdint>

namespace leveret::exchange {

struct RouteRequest;

// How a message has come to a deduplicating exchange. An equal value does not always make it a
// duplicate: the broker may bring the same message back, and then that is its only copy.
struct Arrival {
  enum class Stage : std::uint8_t {
    kPublished,
    kBeforeDelay,  // It may go on to a delayed exchange, and return from there.
    kAfterDelay,
    kFirstDeath,  // a dead letter that cannot have been here as a dead letter before
    kAnyDeath,
  };

  static Arrival of(const RouteRequest& request);

  // Whether this could be the message that arrived as `original`.
  bool may_be(const Arrival& original) const;

  Stage stage = Stage::kPublished;
  // Durable queues store the message. An original without this cannot stand in for one with it.
  bool durable = true;
};

}  // namespace leveret::exchange
