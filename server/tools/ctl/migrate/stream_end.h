#pragma once

#include <cstdint>
#include <string>

#include "server/links/amqp_client/amqp_client.h"

namespace leveret::ctl::migration {

struct StreamEnd {
  std::int64_t offset = 0;         // behind the last message; 0 if the stream is empty
  std::int64_t message_bytes = 0;  // the average size of the last messages
};

// Finds the end of a stream by reading its last messages, because RabbitMQ's message count of a
// stream is approximate and stale. `has_messages`: that count is above 0. Replaces the client's
// channel. Throws std::runtime_error.
StreamEnd read_stream_end(server::AmqpClient& client, const std::string& stream, bool has_messages);

}  // namespace leveret::ctl::migration
