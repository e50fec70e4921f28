#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "protocol/base/clock.h"
#include "queue/message/message.h"
#include "server/core/queues/delivery/auto_ack.h"
#include "server/runtime/loop/mail.h"

namespace leveret::server::mqtt {

class MqttConnection;

// A message that a queue has given to an MQTT connection.
struct Delivery {
  AutoAcked as_auto_acked() const {
    return {queue,
            {.seq = seq,
             .message = message,
             .published_at = published_at,
             .delivery_count = returns,
             .redelivered = redelivered,
             .plain_returns = plain_returns}};
  }

  queue::MessageRef message = {};
  QueueId queue = {};
  MessageSeq seq = {};
  MonotonicMs published_at = 0;
  std::uint64_t store_key = 0;      // see DeliverMail
  ConsumerKey group = 0;            // the consumer of a shared subscription; 0: the session's queue
  std::uint32_t returns = 0;        // how often consumers have given it back
  std::uint16_t plain_returns = 0;  // see queue::Entry
  bool redelivered = false;
  bool no_ack = false;
  bool is_stored = false;

  // Set by match_delivery().
  std::string_view key = {};  // gives the topic: the routing key or a CC key; a view into `message`
  std::string_view topic = {};  // takes precedence over `key`; see wire::exact_topic()
  std::uint8_t qos = 0;
  bool retain = false;
  std::vector<std::uint32_t> subscription_ids = {};

  // Set when it is admitted.
  bool is_settled = false;  // nothing is left to send
  std::uint16_t packet_id = 0;
  std::uint64_t sync = 0;  // the number of the sync that it waits for; 0: none
};

enum class Match : std::uint8_t {
  kWanted,
  kUnwanted,   // because of No Local, or because a wildcard hides a topic with $
  kUnmatched,  // by any subscription, for example after UNSUBSCRIBE or with BCC
  kForbidden,  // by the user's permissions
};

// False: the key is no valid topic, is below $SYS, or has a character that a client may refuse.
bool is_topic_key(std::string_view key);

// Compares the message with the client's subscriptions. The exchange has routed it by one of them,
// but knows nothing of their options. May throw PermissionUnknown.
Match match_delivery(MqttConnection& connection, Delivery* delivery);

}  // namespace leveret::server::mqtt
