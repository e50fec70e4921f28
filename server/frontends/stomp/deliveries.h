#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "protocol/stomp/message_mapping.h"
#include "server/core/clients/connection.h"
#include "server/frontends/stomp/common.h"

namespace leveret::server::stomp {

struct Subscription;

// What an ACK or NACK frame asks for.
struct Settlement {
  SettleMail::Kind kind = SettleMail::Kind::kAck;
  wire::DeliveryId delivery;
};

// MESSAGE frames, their acknowledgements, and the timeouts for those. It is a member of its
// session, and used on that loop.
class Deliveries {
 public:
  using Entries = std::vector<UnackedDeliveries::Entry>;

  explicit Deliveries(StompSession& session) : session_(session) {}

  // The queue may be in the middle of a command. `store_key`: see UnackedDeliveries::Entry.
  void deliver(Subscription& subscription, const queue::MessageRef& message, MessageSeq seq,
               bool redelivered, std::uint64_t store_key);
  Handled on_settlement(const wire::Frame& frame);

  // The two steps of a settlement, for a transaction. take() appends the deliveries that the
  // settlement covers, which are then the caller's to pass to settle() or to put_back().
  wire::MaybeError take(wire::DeliveryId delivery, Entries* entries);
  void settle(SettleMail::Kind kind, Entries& entries);
  // Only for a connection that is closing, before requeue_all().
  void put_back(Entries entries) { unacked_.put_back(std::move(entries)); }

  // Returns the unacked messages of a cancelled subscription to their queue.
  void requeue(const Subscription& subscription);
  // Completes the current frame when the queue has the messages that the frame has returned or
  // rejected, and has passed on their dead letters.
  void complete_after(const QueueId& queue);
  // Adds the other loops that it has sent something to.
  void requeue_all(Connection::LoopSet* loops);

  // `queue_timeout_ms`: see QueueHost::ack_timeout_ms().
  void set_ack_timeout(Subscription& subscription, std::int64_t queue_timeout_ms);
  // The connection moves, and its timer stays with the old loop. REQUIRES: is_quiet().
  void forget_timer() { watches_acks_ = false; }

  const UnackedDeliveries& unacked() const { return unacked_; }
  bool is_quiet() const { return unacked_.empty() && discarded_.empty(); }
  void report(ChannelState* state) const;

 private:
  bool is_selected(const Subscription& subscription, const queue::Message& message) const;
  void discard_later(const UnackedDeliveries::Entry& entry);
  void settle_discarded();
  void write_message(const Subscription& subscription, const queue::MessageRef& message,
                     bool redelivered);
  void watch_acks();
  void check_ack_timeouts();

  StompSession& session_;
  UnackedDeliveries unacked_;
  Entries discarded_;  // rejected by a selector, and not settled with their queues yet
  Entries settling_;
  std::uint64_t last_tag_ = 0;
  std::int64_t shortest_timeout_ms_ = INT64_MAX;  // that a subscription has ever had
  bool watches_acks_ = false;
  std::string scratch_;
};

}  // namespace leveret::server::stomp
