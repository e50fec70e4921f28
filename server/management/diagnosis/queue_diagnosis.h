#pragma once

#include <cstdint>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>
#include <vector>

#include "queue/queue_counts.h"
#include "server/management/diagnosis/finding.h"
#include "server/management/diagnosis/queue_losses.h"
#include "server/management/statistics/history.h"

namespace leveret::server {

// Diagnoses a queue from its statistics of the last minute. The QueueRow must outlive this object.
class QueueDiagnosis {
 public:
  QueueDiagnosis(const QueueRow& queue, const History& history);
  // `unserved_ms` is the time since the queue's last delivery, or since its creation.
  QueueDiagnosis(const QueueRow& queue, Trend trend, std::int64_t unserved_ms,
                 std::vector<ReportedLoss> losses = {});

  // Returns the first problem that applies: "read_error", "full", "undeliverable", "paused",
  // "stuck", "redelivers", "dead_letters", "no_consumer", "no_credit", "unmatched" or "grows". The
  // result is empty if none does.
  std::string_view trouble() const;
  // A quick test that needs no history and no details. If it is false, trouble() is empty.
  static bool may_have_trouble(const QueueState& state, const config::QueueSettings& settings);
  // Tests for one of these problems, for "not_empty" or for "loss". Throws std::invalid_argument
  // for any other word.
  bool is(std::string_view what) const;
  const std::vector<ReportedLoss>& losses() const { return losses_; }
  // The sum of losses().
  std::int64_t lost() const;
  // Whether trouble() is also among losses(), which then say more about it.
  bool is_trouble_a_loss() const;
  Severity trouble_severity() const;
  // As trouble_severity(), but at least a warning if the queue loses messages.
  Severity severity() const;
  // A sort key that puts queues with losses first. It then orders by severity, then by growth, then
  // by ready messages.
  std::int64_t weight() const;
  std::int64_t change() const { return change_; }
  // Describes the state of the queue in a sentence or two, even if it has no problem.
  std::string reason(const std::vector<ConsumerRow>& consumers) const;
  // As reason(), without the losses.
  std::string describe_state(const std::vector<ConsumerRow>& consumers) const;

 private:
  // Whether the queue only holds messages until they expire into another queue or become due.
  bool is_delay_queue() const;
  bool is_full() const;
  // Whether messages are due, and every active consumer is a link without credit.
  bool lacks_credit() const;
  std::string main_reason(const std::vector<ConsumerRow>& consumers) const;
  // Empty, or a sentence with a leading space.
  std::string describe_rules(const std::vector<ConsumerRow>& consumers) const;
  // What groups and the delivery rate hold back. Empty, or a sentence with a leading space.
  std::string describe_limits() const;
  std::string describe_flow(std::string_view key) const;
  std::string describe_consumers(const std::vector<ConsumerRow>& consumers) const;

  const QueueRow& queue_;
  const queue::QueueCounts& depth_ = queue_.state.depth;
  const config::QueueSettings& settings_ = queue_.listed.settings;
  const queue::SelectionCounts selection_ =
      queue_.state.selection.value_or(queue::SelectionCounts());
  const Trend trend_;
  const std::int64_t unserved_ms_;
  const std::vector<ReportedLoss> losses_;
  const std::int64_t in_ = trend_.last_minute(Count::kPublish);
  const std::int64_t acks_ = trend_.last_minute(Count::kAck);
  const std::int64_t change_ = trend_.last_minute(kDepth);
};

// Estimates the time from delivery to acknowledgement on the consumer's channel, from its unacked
// messages and its ack rate. The result is empty if either is 0.
std::optional<std::int64_t> ack_time_ms(const ConsumerRow& consumer, const History& history);

// Returns a sentence with the key of the group.
std::string describe_group(const queue::BlockedGroup& group);

}  // namespace leveret::server
