#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

// The addresses of RabbitMQ, in their versions 2 and 1.
namespace leveret::protocol::amqp10 {

inline constexpr std::string_view kTopicExchange = "amq.topic";

struct Address {
  enum class Kind : std::uint8_t {
    kQueue,          // /queues/Q and /amq/queue/Q: a queue that must exist
    kDeclaredQueue,  // /queue/Q: a queue that is declared if it is missing
    kBareName,       // the same, unless the client says that the name is a topic
    kExchange,       // /exchanges/X, /exchanges/X/KEY, /exchange/X/KEY and /topic/KEY
    kBySubject,      // /exchange/X and /queue: the subject of each message is its routing key
  };

  Kind kind = Kind::kQueue;
  std::string exchange = {};  // empty for the default exchange
  std::string key = {};       // the routing key, or the name of the queue
  bool is_v2 = false;

  bool names_queue() const { return kind <= Kind::kBareName; }
  bool operator==(const Address&) const = default;
};

// Decodes the names. Returns nothing for an unknown form, for an invalid escape, and for a name or
// key of more than 255 bytes.
std::optional<Address> parse_address(std::string_view text);

// These return addresses of version 2. With the default exchange, the key names a queue.
std::string queue_address(std::string_view queue);
std::string exchange_address(std::string_view exchange, std::string_view key);

}  // namespace leveret::protocol::amqp10
