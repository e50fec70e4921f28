#include "server/core/queues/discards.h"

#include "server/core/queues/home_queues.h"
#include "server/core/queues/loop_routes.h"
#include "server/core/queues/mqtt_names.h"

namespace leveret::server {
namespace {

Discard dead_letter_discard(QueueLosses::Cause cause) {
  using enum DiscardReason;
  switch (cause) {
    case QueueLosses::Cause::kNoExchange:
      return {.reason = kUnroutable, .because = "the dead-letter exchange does not exist"};
    case QueueLosses::Cause::kNoRoute:
      return {.reason = kUnroutable, .because = "no binding of the dead-letter exchange matched"};
    case QueueLosses::Cause::kRefused:
      return {.reason = kOverflow, .because = "a queue of the dead-letter exchange is full"};
    case QueueLosses::Cause::kCycle:
      return {.reason = kDeadLetterCycle};
    case QueueLosses::Cause::kDuplicate:
      return {.reason = kDuplicate, .intended = true};
    case QueueLosses::Cause::kFiltered:
      break;
  }
  return {.reason = kUnroutable, .intended = true};
}

}  // namespace

bool is_intended(const QueueIdentity& queue, const config::QueueSettings& settings,
                 const Discard& what) {
  if (what.intended || settings.expected_discards[index_of(what.reason)]) return true;
  if (what.dead_letter) return false;
  // The messages of such a queue are not meant to outlast its consumer.
  const bool is_temporary = queue.auto_delete || queue.exclusive_owner != ConnectionId();
  switch (what.reason) {
    case DiscardReason::kOverflow:
      // A queue of one message keeps the latest value.
      return settings.max_length.value_or(2) <= 1;
    case DiscardReason::kExpired:
      // Without a TTL of the queue, the publisher has said when each message becomes useless. A TTL
      // of 0 means "deliver now or never".
      return is_temporary || settings.message_ttl_ms.value_or(0) == 0;
    case DiscardReason::kRejected:
      return is_temporary;
    case DiscardReason::kQueueDeleted:
      return is_temporary || mqtt::client_of_session(queue.name).has_value();
    case DiscardReason::kDuplicate:
    case DiscardReason::kPurged:
      return true;
    default:
      return false;
  }
}

void discard(QueueHost& queue, Discard what) {
  what.intended = is_intended(queue.identity(), queue.settings(), what);
  queue.statistics().losses().discards.add(what);
}

void discard_refused(QueueHost& queue) {
  const config::QueueSettings& settings = queue.settings();
  if (settings.overflow == config::Overflow::kRejectPublishDlx && settings.dead_letter_exchange)
    return;
  discard(queue, {.reason = DiscardReason::kOverflow,
                  .because = "the queue was full, and the publisher does not use confirms"});
}

void discard(const VhostView& vhost, std::string_view exchange, const Discard& what) {
  vhost.tallies->discards(exchange).add(what);
}

void discard_delivery(Loop& loop, const QueueId& queue, const Discard& what) {
  tell_queue(loop, queue, [what](QueueHost& host) {
    host.core().count_as_discarded(what.count);
    discard(host, what);
  });
}

void discard(Loop& loop, const LostDeadLetter& letter) {
  Discard what = dead_letter_discard(letter.cause);
  what.dead_letter = true;
  QueueHost* source = queues_of(loop).find(letter.source);
  if (source == nullptr) {
    if (const auto vhost = routes_of(loop).find(letter.vhost))
      discard(*vhost, letter.exchange, what);
    return;
  }
  discard(*source, what);
  if (what.intended) return;
  ++queues_of(loop).totals()[static_cast<std::size_t>(source->settings().type)].lost_dead_letters;
  QueueLosses& losses = source->statistics().losses();
  ++losses.counts[FlowCount::kDeadLettersLost];
  losses.exchange = letter.exchange;
  losses.routing_key = letter.routing_key;
}

}  // namespace leveret::server
