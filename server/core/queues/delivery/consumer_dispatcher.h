#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <vector>

#include "queue/amendment.h"
#include "queue/effects.h"
#include "server/core/queues/delivery/consumer.h"
#include "server/core/queues/delivery/receiver.h"
#include "server/core/queues/inspection/queue_state.h"
#include "server/runtime/loop/mail.h"

namespace leveret::server {

class Loop;
class QueueHost;

// A registered consumer. The cookie of each delivery points to its link.
struct ConsumerLink : Consumer {
  explicit ConsumerLink(const Consumer& consumer) : Consumer(consumer) {}
  ConsumerLink(const ConsumerLink&) = delete;
  ConsumerLink& operator=(const ConsumerLink&) = delete;
  ~ConsumerLink() { set_paused(0); }

  void set_paused(unsigned reasons);
  // Another message for its client would only wait in memory behind earlier ones.
  bool is_congested() const { return congestion && *congestion > 0; }

  ConsumerId id = {};
  Receiver* local = nullptr;          // Null for a consumer on another loop.
  std::uint8_t paused = 0;            // PauseReason bits.
  std::uint64_t bytes_in_flight = 0;  // Sent to another loop, and not yet in the socket's buffer.
  std::uint64_t unsent_bytes = 0;     // While it waits for its socket: what that has not taken.
  // While the vhost has tracing, `local` points to this, on whichever loop the consumer is.
  std::unique_ptr<Receiver> tracer = {};
  CreditGrant grant = {};  // The last one.
  bool awaits_answer = false;
};

// Serves the consumers of one queue or stream.
//
// This base class does what is the same for both: it registers consumers, tracks why they are
// paused, and sends deliveries to their loops. A subclass decides which message goes to which
// consumer, and what a settlement means. The subclasses are QueueDispatcher and StreamDispatcher.
//
// Calls that name a consumer which has been cancelled do nothing.
//
// Home loop: that of the QueueHost which owns it.
class ConsumerDispatcher {
 public:
  ConsumerDispatcher(const ConsumerDispatcher&) = delete;
  ConsumerDispatcher& operator=(const ConsumerDispatcher&) = delete;
  virtual ~ConsumerDispatcher() = default;

  bool has_consumers() const { return !links_.empty(); }

  // Deliveries begin with the next pump(), so that consume-ok is sent first. `local` must live
  // until the consumer is cancelled. It is null for a consumer on another loop, which gets
  // DeliverMail.
  ConsumeResult consume(const Consumer& consumer, Receiver* local, std::uint16_t global_prefetch);
  void cancel(ConsumerId id);
  // Makes the broker itself the exclusive consumer, and cancels the consumers of clients.
  void consume_inner(std::shared_ptr<InnerConsumer> consumer);
  // Messages that the broker has not acknowledged become ready again.
  void cancel_inner();
  // Sends basic.cancel to each consumer, but leaves the consumers registered.
  void announce_cancel_to_all();
  // Sends basic.cancel to a consumer that the queue's core has already removed, and forgets it.
  void drop(ConsumerId id);

  void pause(ConsumerId id, PauseReason reason);
  void resume(ConsumerId id, PauseReason reason);
  // So many bytes of deliveries have arrived on the consumer's loop.
  void return_window(ConsumerId id, std::uint64_t bytes);
  // The deliveries and the answer follow with the next pump().
  void grant_credit(ConsumerId id, const CreditGrant& grant);
  // Sends QueueHost::ack_timeout_ms() to the consumers' channels, which enforce it.
  void announce_ack_timeout();
  // Must be called when the flag `tracing` of the vhost has changed.
  void set_tracing(bool on);
  // Fills in the consumers, and the fields that depend on the queue type.
  void report(QueueState* state);

  // Makes about `budget` deliveries at most. Returns true if it stopped because of the budget.
  virtual bool pump(std::size_t budget) = 0;
  // `amendment` may be null. The messages of a stream never change.
  virtual void settle(SettleKind kind, std::span<const MessageSeq> seqs,
                      const queue::Amendment* amendment) = 0;
  // Sets the global prefetch limit of the consumer's channel; 0 means no limit. Without it, the
  // queue could send messages that the channel has to give back.
  virtual void set_global_prefetch(ConsumerId id, std::uint16_t count) = 0;
  // Must be called when HomeQueues::lease_expired() has changed, even in the middle of a command.
  virtual void on_lease_changed() = 0;

 protected:
  // Most queues have one consumer, for which a hash table would take 512 bytes.
  using Links = std::map<ConsumerId, std::unique_ptr<ConsumerLink>>;

  ConsumerDispatcher(Loop& loop, QueueHost& host) : loop_(loop), host_(host) {}

  // Returns the lower of two prefetch limits, where 0 means no limit.
  static std::uint16_t stricter_prefetch(std::uint16_t a, std::uint16_t b);
  static ConsumerLink& link_of(const queue::Effect& delivery) {
    return *static_cast<ConsumerLink*>(delivery.cookie);
  }
  const Links& links() const { return links_; }
  // Returns null if the consumer has been cancelled.
  ConsumerLink* find_link(ConsumerId id) const;
  bool has_inner_consumer() const { return inner_ != nullptr; }
  // Counts a kDeliver effect and passes it to its consumer. May move the message out of the effect.
  void send(queue::Effect& delivery);
  void announce_cancel(const ConsumerLink& link,
                       CancelMail::Reason reason = CancelMail::Reason::kQueueGone);
  // The consumer gets a SupplyMail after the next pump(), or when its drain ends.
  void schedule_answer(ConsumerLink& link);
  // Must be called at the end of pump().
  void answer_grants() {
    if (!awaiting_answer_.empty()) [[unlikely]]
      send_due_answers();
  }

  Loop& loop_;
  QueueHost& host_;
  RuleMisses rule_misses_;
  std::uint64_t unsent_bytes_ = 0;  // The sum over all links.

 private:
  class Tracer;

  // Returns the error if the consumer's arguments are invalid or conflict with other consumers.
  virtual std::optional<protocol::AmqpError> check_consumer(
      const Consumer& consumer, std::uint16_t global_prefetch) const = 0;
  // `terms` replaces consumer.terms: it has the cookie and the limits that really apply.
  // REQUIRES: check_consumer() has passed, or the consumer is the broker itself.
  virtual ConsumerId add_consumer(const Consumer& consumer, const queue::ConsumerSpec& terms) = 0;
  // The caller executes the effects after it has destroyed the link.
  virtual void remove_consumer(const ConsumerLink& link, queue::Effects* effects) = 0;
  // Takes back a delivery as if it had not happened.
  virtual void undeliver(MessageSeq seq) = 0;
  // The consumer has got its first reason to pause.
  virtual void on_paused(ConsumerId id) = 0;
  // `reason` was the consumer's last reason to pause.
  virtual void on_resumed(ConsumerId id, PauseReason reason) = 0;
  virtual void report_details(QueueState* state) = 0;
  virtual void set_credit(ConsumerId id, std::uint64_t total) = 0;
  virtual queue::Supply supply_of(ConsumerId id) const = 0;
  // See SupplyMail::active.
  virtual std::optional<bool> is_single_active(ConsumerId /*id*/) const { return std::nullopt; }

  ConsumerId add_link(const Consumer& consumer, Receiver* local, std::uint16_t global_prefetch);

  void set_tracing(ConsumerLink& link, bool on);
  void send_by_mail(ConsumerLink& link, const queue::Effect& delivery, queue::MessageRef&& message);
  void pause_for_socket(ConsumerLink& link, PauseReason reason, std::uint64_t unsent_bytes);
  void forget_link(ConsumerId id);
  void send_due_answers();
  void log_rule_warnings(const Consumer& consumer);
  void report_rule_misses(QueueState* state);

  std::uint64_t reported_unread_ = 0;  // See SelectionCounts::unread.
  // The hash of its text. Workers that share a rule, or that reconnect, cause one warning.
  std::size_t last_warned_rule_ = 0;
  Links links_;
  std::vector<ConsumerId> awaiting_answer_;  // Some may have been cancelled.
  std::shared_ptr<InnerConsumer> inner_;     // If set, it has the only link.
};

}  // namespace leveret::server
