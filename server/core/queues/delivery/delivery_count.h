#pragma once

#include <cstdint>
#include <string_view>

#include "queue/message/message.h"

namespace leveret::server {

inline constexpr std::string_view kDeliveryCountHeader = "x-delivery-count";
// What with_delivery_count() adds to a header at most: the entry, and the size of a new table.
inline constexpr std::uint32_t kDeliveryCountBytes = 30;

// The message with the header x-delivery-count, a long, which
// replaces one that the publisher set: the number of returns before this delivery. Copies the
// message; the one in the queue stays as it was published.
queue::MessageRef with_delivery_count(const queue::Message& message, std::uint32_t count);
// Undoes that. A message whose header has another value stays as it is.
queue::MessageRef without_delivery_count(const queue::MessageRef& message, std::uint32_t count);

}  // namespace leveret::server
