#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>

#include "queue/message_queue.h"
#include "server/core/queues/delivery/consumer_dispatcher.h"
#include "server/core/queues/memory/memory_meter.h"

namespace leveret::server {

// Serves the competing consumers of a classic or quorum queue.
//
// queue::MessageQueue chooses the consumer for each message, and decides what a settlement does to
// the message. Rules of that kind belong there, where the model tests reach them. This class
// connects that core to the broker: check_consumer() and add_consumer() turn consumer arguments
// into the core's ConsumerSpec, and settle() turns acks and nacks into the core's commands. A rule
// that needs a delay adds it to MessageQueue::next_deadline(), which QueueHost already follows.
//
// Home loop: that of the QueueHost which owns it.
class QueueDispatcher final : public ConsumerDispatcher {
 public:
  QueueDispatcher(Loop& loop, QueueHost& host);

  // Executes a kDeliver effect of the core.
  void deliver(queue::Effect& delivery);

  bool pump(std::size_t budget) override;
  void settle(SettleKind kind, std::span<const MessageSeq> seqs,
              const queue::Amendment* amendment) override;
  void set_global_prefetch(ConsumerId id, std::uint16_t count) override;
  void on_lease_changed() override { update_hold(); }

 private:
  std::optional<protocol::AmqpError> check_consumer(const Consumer& consumer,
                                                    std::uint16_t global_prefetch) const override;
  ConsumerId add_consumer(const Consumer& consumer, const queue::ConsumerSpec& terms) override;
  void remove_consumer(const ConsumerLink& link, queue::Effects* effects) override;
  void undeliver(MessageSeq seq) override { core_.undeliver(seq); }
  void on_paused(ConsumerId id) override { core_.pause_consumer(id); }
  void on_resumed(ConsumerId id, PauseReason reason) override;
  void report_details(QueueState* state) override;
  void set_credit(ConsumerId id, std::uint64_t total) override { core_.grant_credit(id, total); }
  queue::Supply supply_of(ConsumerId id) const override { return core_.supply_of(id); }
  std::optional<bool> is_single_active(ConsumerId id) const override;
  // Logs each reason for which groups do not keep their order, once for the queue.
  void warn_about_groups(const queue::SelectionCounts& counts);

  // The memory that a consumer is charged with: the entries of its unacked messages, or the unsent
  // output of all consumers of this queue if that is more. Each may have only one large message.
  std::uint64_t held_by(const ConsumerLink& link) const;
  // Pauses the consumers that the MemoryMeter gives no more, and resumes the others.
  void review_holders();

  // The single active consumer was cancelled with deliveries in flight to `consumer_loop`. To keep
  // the order, its successor gets nothing until that loop has given them back.
  void begin_handover(std::uint16_t consumer_loop);
  void end_handover(std::uint64_t number);
  // Holds all deliveries during a handover and while the lease has expired.
  void update_hold();

  queue::MessageQueue& core_;
  const MemoryMeter& meter_;
  bool has_waiting_holders_ = false;  // Some consumers may have kPausedByMemory.
  bool warned_of_holder_ = false;
  std::uint64_t last_handover_ = 0;  // Handovers are numbered, so that late answers are ignored.
  bool in_handover_ = false;
  bool warned_of_auto_ack_ = false;
  bool warned_of_missing_key_ = false;
};

}  // namespace leveret::server
