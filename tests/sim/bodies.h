#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "queue/message/message.h"

namespace leveret::sim {

// Names a message for the whole simulation; dead letters get another.
using Id = std::uint64_t;

// A body that says which message it is and shows every change of a byte.
std::string make_body(Id id, std::size_t size);
std::optional<Id> read_body(std::string_view body);

inline constexpr std::size_t kBodyMin = 16;

// Which message this is, by its body and its deaths.
struct Lineage {
  Id id = 0;
  // Of a dead letter: the message that died, and the name of its queue.
  Id parent = 0;
  std::uint64_t died_in = 0;
};
// Throws std::runtime_error if the body is corrupt.
Lineage lineage_of(const queue::Message& message);

}  // namespace leveret::sim
