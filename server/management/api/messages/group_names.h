#pragma once

#include <optional>
#include <string>

#include "server/management/api/call.h"

// The keys of a queue with x-group-by. A key is part of a message, so only a user who may read the
// queue gets it. These functions wait for the queue's event loop.
namespace leveret::server {

// Returns a sentence with a leading space, or an empty text.
std::string describe_blocked_group(Call& call, const QueueRow& row);
std::optional<std::string> group_of_unacked(Call& call, const QueueRow& row, MessageSeq seq);

}  // namespace leveret::server
