#pragma once

#include <vector>

#include "server/management/api/call.h"

// The clients that hold a queue's unacked messages.
namespace leveret::server {

// Returns all connections that may hold a message of the queue. It waits for their event loops.
std::vector<ConnectionState> connections_with_unacked(BrokerContext& node, const QueueState& queue);

// Writes the fields that say who holds the message, and since when.
void write_holder(JsonWriter& out, const UnackedMessage& message);

}  // namespace leveret::server
