#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "protocol/stomp/frame.h"

// RabbitMQ's destinations, and the exchanges and routing keys that they stand for.
namespace leveret::protocol::stomp {

inline constexpr std::string_view kTempQueuePrefix = "/temp-queue/";

struct Destination {
  enum class Kind : std::uint8_t {
    kQueue,          // /queue/NAME, or a name without a slash; declared if it is missing
    kExistingQueue,  // /amq/queue/NAME
    kReplyQueue,     // /reply-queue/NAME
    kTopic,          // /topic/KEY
    kExchange,       // /exchange/NAME or /exchange/NAME/KEY
  };

  Kind kind = Kind::kQueue;
  std::string exchange;  // empty for a queue
  std::string key;       // the routing key, which for a queue is its name
};

// Reads the header `destination`. *out is reused, so that a SEND need not allocate.
MaybeError read_destination(const Frame& frame, std::string_view topic_exchange, Destination* out);

// Replaces *out by the destination of a message that was published with this exchange and key.
void format_destination(std::string_view exchange, std::string_view key,
                        std::string_view topic_exchange, std::string* out);

// The header reply-to for the property reply_to. A client can send to the result.
std::string format_reply_to(std::string_view reply_to);

// Returns an error unless the header's value is UTF-8 of at most `bytes_max` bytes.
MaybeError check_name(std::string_view header, std::string_view value, std::size_t bytes_max);

}  // namespace leveret::protocol::stomp
