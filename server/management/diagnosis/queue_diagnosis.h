#pragma once

#include <cstdint>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>
#include <vector>

#include "server/management/diagnosis/finding.h"
#include "server/management/statistics/history.h"

namespace leveret::server {

// What is the matter with a queue, judged by its last minute. The row must outlive it.
class QueueDiagnosis {
 public:
  QueueDiagnosis(const QueueRow& queue, const History& history);
  // `unserved_ms`: since its last delivery, or its beginning.
  QueueDiagnosis(const QueueRow& queue, Trend trend, std::int64_t unserved_ms);

  // The first that holds of "full", "undeliverable", "stuck", "redelivers", "dead_letters",
  // "no_consumer" and "grows"; or empty.
  std::string_view trouble() const;
  // One of those, or "not_empty". Throws std::invalid_argument for another word.
  bool is(std::string_view what) const;
  Severity severity() const;
  // The worse, the more; then the fuller.
  std::int64_t weight() const;
  std::int64_t change() const { return change_; }
  // A sentence or two, also if all is well.
  std::string reason(const std::vector<ConsumerRow>& consumers) const;

 private:
  // Its messages are meant to expire into another queue, or to be due later.
  bool is_waiting_room() const;
  bool is_full() const;
  std::string about_flow(std::string_view key) const;
  std::string about_consumers(const std::vector<ConsumerRow>& consumers) const;

  const QueueRow& queue_;
  const queue::QueueCounts& depth_ = queue_.state.depth;
  const config::QueueSettings& settings_ = queue_.listed.settings;
  const Trend trend_;
  const std::int64_t unserved_ms_;
  const std::int64_t in_ = trend_.last_minute(Count::kPublish);
  const std::int64_t acks_ = trend_.last_minute(Count::kAck);
  const std::int64_t change_ = trend_.last_minute(kDepth);
};

// From delivery to acknowledgement on the consumer's channel, by what it holds and how fast it
// acknowledges. Empty: it does not do both.
std::optional<std::int64_t> ack_time_ms(const ConsumerRow& consumer, const History& history);

}  // namespace leveret::server
