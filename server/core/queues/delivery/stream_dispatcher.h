#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>

#include "exchange/content/costly_rule.h"
#include "server/core/queues/delivery/consumer_dispatcher.h"

namespace leveret::server {

class StreamHost;

// Serves the consumers of a stream. Each reads the log at its own offset, through
// queue::stream::Readers. The queue's core does not know these consumers.
//
// Home loop: that of the QueueHost which owns it.
class StreamDispatcher final : public ConsumerDispatcher {
 public:
  // `stream` must outlive the dispatcher.
  StreamDispatcher(Loop& loop, QueueHost& host, StreamHost& stream)
      : ConsumerDispatcher(loop, host), stream_(stream) {}

  bool pump(std::size_t budget) override;
  void settle(SettleKind kind, std::span<const MessageSeq> seqs,
              const queue::Amendment* amendment) override;
  // A stream's consumer keeps the prefetch limit with which it began.
  void set_global_prefetch(ConsumerId /*id*/, std::uint16_t /*count*/) override {}
  // The log goes on taking messages without a lease, and pump() checks the lease for the consumers.
  void on_lease_changed() override {}

 private:
  std::optional<protocol::AmqpError> check_consumer(const Consumer& consumer,
                                                    std::uint16_t global_prefetch) const override;
  ConsumerId add_consumer(const Consumer& consumer, const queue::ConsumerSpec& terms) override;
  void remove_consumer(const ConsumerLink& link, queue::Effects* effects) override;
  void undeliver(MessageSeq seq) override;
  void on_paused(ConsumerId id) override;
  void on_resumed(ConsumerId id, PauseReason reason) override;
  void report_details(QueueState* state) override;
  void set_credit(ConsumerId id, std::uint64_t total) override;
  queue::Supply supply_of(ConsumerId id) const override;

  // Returns true if it stopped because of the budget.
  bool deliver_from_log(std::size_t budget);
  // Cancels a consumer whose x-rule exceeds the work limit, and records that for the diagnosis.
  void cancel_for_costly_rule(const ConsumerLink& link);

  StreamHost& stream_;
  exchange::CostlyRuleRecord costly_rule_;
};

}  // namespace leveret::server
