#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "config/rule/expression.h"
#include "server/core/clients/connection.h"
#include "server/core/queues/inspection/browser.h"

// Lets a client look at a queue without consuming from it. Used on the connection's loop.
namespace leveret::server {

struct InspectedQueue {
  ErrorResult error;  // The queue is gone, or is exclusive to another connection.
  bool is_stream = false;
  bool has_consumers = false;
  bool has_exclusive_consumer = false;
};
// Calls back as the operations of ClientContext do.
void inspect_queue(Connection& connection, const ReadableQueue& queue,
                   Callback<InspectedQueue> then);

// See browse_batch(). The connection goes on with its input, and must stay on its loop. then() runs
// there later, even if the connection has ended.
void browse_queue(const Connection& connection, const ReadableQueue& queue,
                  const queue::Cursor& cursor, std::size_t most,
                  Callback<std::optional<BrowsedBatch>> then);
// Adds the units of a WorkBudget to *work. Empty: the rule exceeds the work limit for a message.
std::optional<bool> test_browsed(const Connection& connection, const config::rule::Expression& rule,
                                 const queue::Message& message, std::uint64_t* work);

}  // namespace leveret::server
