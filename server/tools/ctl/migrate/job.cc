#include "server/tools/ctl/migrate/job.h"

#include <algorithm>
#include <fmt/format.h>
#include <utility>

namespace leveret::ctl::migration {

bool Job::update(QueueFacts row, Time now) {
  const auto polls_in = [](const QueueFacts& queue) {
    return queue.sum("message_stats", {"get", "get_no_ack", "get_empty"});
  };
  // RabbitMQ's statistics start again with its node.
  if (polls_in(row) < polls_in(facts)) polls = 0;
  facts = std::move(row);
  if (polls_in(facts) <= polls) return false;
  polls = polls_in(facts);
  polled_at = now;
  return true;
}

bool Job::was_read_recently(Time since, std::chrono::seconds quiet_period) const {
  // RabbitMQ updates its statistics every five seconds, and they are read every two.
  constexpr std::chrono::seconds kStatisticsDelay{8};
  if (polled_at != Time() && measured_at < polled_at + std::max(quiet_period, kStatisticsDelay))
    return true;
  std::chrono::milliseconds patience = quiet_period;
  // No message may expire or overflow here while a consumer waits for it in Leveret.
  if (const auto ttl = settings().limit("message-ttl"))
    patience = std::min(patience, std::chrono::milliseconds(*ttl / 2));
  if (ready > settings().limit("max-length").value_or(INT64_MAX) / 2) return false;
  return measured_at < std::max(consumed_at, since) + patience;
}

bool Job::is_perishable() const {
  return settings().limit("message-ttl").value_or(INT64_MAX) <= 10'000 ||
         settings().limit("max-length").value_or(INT64_MAX) <= 1000;
}

std::string Job::describe_wait() const {
  if (ready == 0 && consumers == 0) return "";
  const auto say = [this](const char* text) {
    return fmt::format("The {} {}", facts.shown(), text);
  };
  switch (decision) {
    case MoveDecision::kMove:
      break;
    case MoveDecision::kAwaitOldConsumers:
      return say("moves when its consumers have left RabbitMQ.");
    case MoveDecision::kAwaitOldReaders:
      return say("moves when no client has read it in RabbitMQ for the quiet period.");
    case MoveDecision::kAwaitNewConsumer:
      return say(
          "moves when it has a consumer in Leveret, all clients have left RabbitMQ, or --move "
          "names it.");
    case MoveDecision::kAwaitDueTime:
      return say(
          "delays its messages, so they move when they are due. With --move they move now, and "
          "their TTL starts again.");
    case MoveDecision::kAvoidShorterTtl:
      return say(
          "has a shorter message TTL in Leveret. Change that, consume from it there, or name it "
          "with --move.");
  }
  return "";
}

}  // namespace leveret::ctl::migration
