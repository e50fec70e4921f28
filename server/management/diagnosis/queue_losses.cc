#include "server/management/diagnosis/queue_losses.h"

#include <array>
#include <cstddef>

#include "server/management/ui/texts.h"

namespace leveret::server {
namespace {

std::string describe_lost_dead_letters(const QueueLosses& last, std::int64_t count) {
  constexpr std::array kCauses{"why.lost_no_exchange", "why.lost_no_route", "why.lost_refused"};
  return format_text("why.lost_dead_letters", {{"n", count}}) + " " +
         format_text(kCauses.at(static_cast<std::size_t>(last.cause)),
                     {{"name", last.exchange.empty() ? "amq.default" : last.exchange}});
}

}  // namespace

std::vector<QueueLoss> find_losses(const QueueRow& queue, const Trend& losses) {
  std::vector<QueueLoss> found;
  if (!queue.state.losses) return found;
  const auto add = [&](std::string_view trouble, FlowCount which) {
    if (const std::int64_t count = losses.last_minute(which); count > 0)
      found.push_back({trouble, count});
  };
  const config::QueueSettings& settings = queue.listed.settings;
  // The messages of such a queue are not meant to outlast its consumer.
  const bool is_temporary =
      queue.listed.definition.auto_delete || queue.listed.exclusive_owner != ConnectionId();
  // A queue of one message keeps the latest value. The other overflow modes tell the publisher.
  if (settings.overflow == config::Overflow::kDropHead && settings.max_length.value_or(2) > 1)
    add("full", FlowCount::kOverflowed);
  add("dead_letters_lost", FlowCount::kDeadLettersLost);
  add("delivery_limit", FlowCount::kOverDeliveryLimit);
  if (!is_temporary) add("rejected", FlowCount::kRejected);
  // Without a TTL of the queue, the publisher has said when each message becomes useless. A TTL of
  // 0 means "deliver now or never".
  if (!is_temporary && settings.message_ttl_ms.value_or(0) > 0) add("expired", FlowCount::kExpired);
  return found;
}

std::string describe_loss(const QueueRow& queue, const QueueLoss& loss) {
  if (loss.trouble == "dead_letters_lost")
    return describe_lost_dead_letters(*queue.state.losses, loss.count);
  const char* key = loss.trouble == "full"       ? "why.lost_full"
                    : loss.trouble == "rejected" ? "why.lost_rejected"
                    : loss.trouble == "expired"  ? "why.lost_expired"
                                                 : "why.lost_delivery_limit";
  const auto ttl_ms = static_cast<std::int64_t>(queue.listed.settings.message_ttl_ms.value_or(0));
  return format_text(key, {{"n", loss.count}, {"time", duration_text(ttl_ms)}});
}

}  // namespace leveret::server
