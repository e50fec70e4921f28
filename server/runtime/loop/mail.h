#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "protocol/base/clock.h"
#include "protocol/base/ids.h"
#include "queue/message/message.h"
#include "queue/settlement.h"

// What loops send each other. The frequent kinds are plain values; everything rare is a Task.
namespace leveret::server {

class Loop;
using queue::SettleKind;

// Names a channel from another loop. `generation` tells a channel from a later one with the same
// number.
struct ChannelAddress {
  ConnectionId connection;
  std::uint16_t loop = 0;
  ChannelId channel;
  std::uint32_t generation = 0;
};

// A consumer on its channel: a number that the channel gives out and never reuses.
using ConsumerKey = std::uint32_t;

using Task = std::function<void(Loop&)>;

// To a queue's home loop: publish `message` to this queue.
struct PublishMail {
  ChannelAddress from;
  // Number of the publish on its channel; 0 if nobody waits for the outcome.
  std::uint64_t publish_seq = 0;
  queue::MessageRef message;
  QueueId queue;
};

// Back to the publisher's loop: what became of it, and bytes that may be in flight again.
struct PublishedMail {
  ChannelAddress to;
  std::uint64_t publish_seq = 0;
  bool accepted = true;
  std::uint64_t bytes = 0;
};

// To a consumer's loop.
struct DeliverMail {
  ChannelAddress to;
  ConsumerKey consumer = 0;
  ConsumerId queue_consumer;
  QueueId queue;
  MessageSeq seq;
  queue::MessageRef message;
  std::uint32_t delivery_count = 0;
  bool redelivered = false;
  bool no_ack = false;
  std::uint16_t plain_returns = 0;  // see queue::Entry
  std::uint64_t store_key = 0;      // the queue's in the store; 0: the message is not stored
  MonotonicMs published_at = 0;
};

// To a queue's home loop: settlements in the order the client gave them.
struct SettleMail {
  SettleKind kind = SettleKind::kAck;
  QueueId queue;
  std::vector<MessageSeq> seqs;
};

// To a queue's home loop: deliveries of so many bytes have left for the consumer's socket.
struct CreditMail {
  QueueId queue;
  ConsumerId consumer;
  std::uint64_t bytes = 0;
};

// The credit of a consumer with ConsumerSpec::grants_credit. It replaces the previous grant.
struct CreditGrant {
  std::uint64_t number = 0;  // The grants of a consumer count from 1.
  std::uint64_t total = 0;   // see queue::GrantedCredit::grant()
  // The queue delivers what it has, cancels the rest of the credit, and then answers.
  bool drain = false;
  bool wants_answer = false;
};

// To a queue's home loop.
struct GrantMail {
  QueueId queue;
  ConsumerId consumer;
  CreditGrant grant;
};

// To a consumer's loop, behind the earlier deliveries: the answer to a grant. A queue with a single
// active consumer also answers the first grant, and again when the consumer becomes active.
struct SupplyMail {
  ChannelAddress to;
  ConsumerKey consumer = 0;
  std::uint64_t grant = 0;      // the number of the last one; earlier ones get no answer any more
  std::uint64_t available = 0;  // see queue::Supply
  std::optional<bool> active;   // empty: the queue has no single active consumer
};

// To a consumer's loop: its queue has dropped it.
struct CancelMail {
  enum class Reason : std::uint8_t { kQueueGone, kAccessRevoked, kCostlyRule };
  ChannelAddress to;
  ConsumerKey consumer = 0;
  Reason reason = Reason::kQueueGone;
};

// To a consumer's loop: a policy has changed how long its queue waits for an acknowledgement.
struct AckTimeoutMail {
  ChannelAddress to;
  ConsumerKey consumer = 0;
  std::string queue;
  std::int64_t timeout_ms = 0;  // 0: none
};

using Mail = std::variant<Task, PublishMail, PublishedMail, DeliverMail, SettleMail, CreditMail,
                          CancelMail, AckTimeoutMail, GrantMail, SupplyMail>;

}  // namespace leveret::server
