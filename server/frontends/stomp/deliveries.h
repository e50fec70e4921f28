#pragma once

#include <cstdint>
#include <string>

#include "protocol/stomp/message_mapping.h"
#include "server/core/clients/consume/client_consumers.h"
#include "server/frontends/stomp/common.h"

namespace leveret::server::stomp {

struct Subscription;

// What an ACK or NACK frame asks for.
struct Settlement {
  SettleKind kind = SettleKind::kAck;
  wire::DeliveryId delivery;
};

// MESSAGE frames and their acknowledgements. It is a member of its
// session, and used on that loop.
class Deliveries {
 public:
  using Entries = ClientConsumers::Entries;

  explicit Deliveries(StompSession& session) : session_(session) {}

  // For a queue::Effect or a DeliverMail. The queue may be in the middle of a command.
  // `store_key`: see UnackedDeliveries::Entry.
  template <typename Delivery>
  void deliver(Subscription& subscription, const Delivery& delivery, std::uint64_t store_key);
  Handled on_settlement(const wire::Frame& frame);

  // Appends the unacked deliveries that a settlement covers. The caller must settle or defer them.
  wire::MaybeError take(wire::DeliveryId delivery, Entries* entries);
  // Completes the current frame when the queue has the messages that the frame has returned or
  // rejected, and has passed on their dead letters.
  void complete_after(const QueueId& queue);

 private:
  void write_message(const Subscription& subscription, const queue::MessageRef& message,
                     std::uint64_t tag, bool redelivered);

  StompSession& session_;
  Entries settling_;
  std::string scratch_;
};

}  // namespace leveret::server::stomp
