#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "server/frontends/amqp10/link.h"
#include "server/frontends/amqp10/message_encoding.h"
#include "server/frontends/amqp10/termini.h"

namespace leveret::server::amqp10 {

// A link on which a client consumes from a queue or a stream.
//
// The queue enforces the credit, and answers drain and echo behind its deliveries. Deliveries that
// have left the queue are sent even if the client lowers its credit meanwhile. To the client they
// are in flight, as section 2.6.7 of the specification allows.
//
// Lifetime and thread: see Link.
class ConsumerLink final : public OutgoingLink {
 public:
  ConsumerLink(Session& session, const wire::Attach& attach) : OutgoingLink(session, attach) {}

  // As Session::link_of_consumer(), without a search. Null: the consumer is gone.
  static ConsumerLink* of(const ClientConsumers& consumers, ConsumerKey key);
  // For deliveries that the client settles without an outcome. Valid as long as the link.
  wire::DeliveryState default_outcome() const;

  void note_outcome() { has_outcome_ = true; }
  // While this is true, the queue gets none of the link's credit.
  void set_overdue(bool is_overdue);

  ConsumerKey suspect() const override;
  ErrorResult check_access() const override;
  void describe(Amqp10Details::Session* details) const override;
  void on_consumer_cancelled(CancelMail::Reason reason) override;
  void on_unsent(std::uint64_t tag) override;

 private:
  struct Subscriber;

  void start() override;
  void consume(const ResolvedSource& source);
  void send_attach(const ResolvedSource& source);
  void on_flow(const wire::Flow& flow) override;
  void pass_on_credit(bool echo);
  void on_supply(const SupplyMail& supply);
  // For a queue::Effect or a DeliverMail. A queue may be in the middle of a command.
  template <typename Delivery>
  void deliver(const Delivery& delivery, const ClientConsumers::Entry& entry, bool is_stored);
  void stop_credit();
  void release_after_confirm(std::uint64_t tag);
  void return_declined();
  void on_session_ending() override { return_declined(); }
  void release(Ending ending, const std::function<void()>& done) override;

  // These outlast the consumer, as its unsettled deliveries do. The key is 0 until it has started.
  QueueId queue_;
  ConsumerKey key_ = 0;
  bool no_ack_ = false;
  bool has_outcome_ = false;
  bool is_overdue_ = false;

  bool sends_settled_ = false;
  std::optional<bool> reported_active_;
  std::uint64_t taken_ = 0;  // deliveries of the queue; unlike delivery_count(), without drains
  std::uint64_t last_grant_ = 0;
  std::uint64_t asked_in_grant_ = 0;   // by the last drain or echo; 0: it is answered
  ClientConsumers::Entries declined_;  // They have arrived while the link was ending.
  std::string encoded_default_;        // a source that has only the default outcome, or empty
  OwnedQueue owned_;
  std::vector<Amqp10Details::Filter> filters_;
};

}  // namespace leveret::server::amqp10
