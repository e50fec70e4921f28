#include "server/core/queues/discards/discards.h"

#include <string>
#include <utility>

#include "server/core/queues/discards/discard_keeper.h"
#include "server/core/queues/home_queues.h"
#include "server/core/queues/managed_queues.h"
#include "server/core/queues/publish/loop_routes.h"
#include "server/core/queues/publish/stored_keys.h"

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
      return is_temporary || managed_queues->traits_of(queue.name).is_session;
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

void discard_transient(QueueHost& queue) {
  if (queue.stream() != nullptr) return;
  const std::uint64_t count = queue.core().storage().count_transient().messages;
  if (count == 0) return;
  discard(queue, {.count = count,
                  .because = queue.identity().durable
                                 ? "the broker stopped, and they were transient"
                                 : "the broker stopped, and the queue is not durable"});
}

void discard_refused(Loop& loop, QueueHost& queue, const queue::MessageRef& message) {
  const config::QueueSettings& settings = queue.settings();
  if (settings.overflow == config::Overflow::kRejectPublishDlx && settings.dead_letter_exchange)
    return;
  constexpr Discard kRefused{
      .reason = DiscardReason::kOverflow,
      .because = "the queue was full, and the publisher does not use confirms"};
  discard(queue, kRefused);
  if (queue.core().departures().keeps(kRefused.reason))
    queues_of(loop).keeper()->add(queue.identity().vhost, label_of(queue, kRefused), message);
}

void discard(const VhostView& vhost, std::string_view exchange, const Discard& what) {
  vhost.tallies->discards(exchange).add(what);
}

void discard_delivery(Loop& loop, const QueueId& queue, const Discard& what) {
  tell_queue(loop, queue, [what](QueueHost& host) {
    // A stream still has the message.
    if (host.stream() != nullptr) return;
    host.core().departures().count_as_discarded(what.count);
    discard(host, what);
  });
}

std::optional<DiscardLabel> discard(Loop& loop, const LostDeadLetter& letter) {
  Discard what = dead_letter_discard(letter.cause);
  what.dead_letter = true;
  if (!letter.because.empty()) what.because = letter.because;
  QueueHost* source = queues_of(loop).find(letter.source);
  std::optional<DiscardLabel> kept;
  if (is_keeping(loop) && !what.intended &&
      (source == nullptr || !source->settings().expected_discards[index_of(what.reason)]))
    kept = DiscardLabel{what.reason, what.because};
  if (source == nullptr) {
    if (const auto vhost = routes_of(loop).find(letter.vhost))
      discard(*vhost, letter.exchange, what);
    return kept;
  }
  discard(*source, what);
  if (what.intended) return kept;
  ++queues_of(loop).totals()[static_cast<std::size_t>(source->settings().type)].lost_dead_letters;
  QueueLosses& losses = source->statistics().losses();
  ++losses.counts[FlowCount::kDeadLettersLost];
  losses.exchange = letter.exchange;
  losses.routing_key = letter.routing_key;
  return kept;
}

bool is_keeping(const Loop& loop) {
  const DiscardKeeper* keeper = queues_of(loop).keeper();
  return keeper != nullptr && keeper->max_bytes() > 0;
}

config::DiscardReasons kept_reasons(const QueueIdentity& queue,
                                    const config::QueueSettings& settings) {
  if (queue.exclusive_owner != ConnectionId() || settings.type == config::QueueType::kStream ||
      settings.holds_discards || is_key_queue(queue.name))
    return {};
  config::DiscardReasons kept = ~settings.expected_discards;
  kept.reset(index_of(DiscardReason::kDuplicate));
  if (!queue.durable) kept.reset(index_of(DiscardReason::kPurged));
  if (!queue.durable || is_intended(queue, settings, {DiscardReason::kQueueDeleted}))
    kept.reset(index_of(DiscardReason::kQueueDeleted));
  return kept;
}

bool is_kept_at(const Loop& loop, const VhostView& vhost, std::string_view exchange,
                const Discard& what) {
  if (what.intended || !is_keeping(loop)) return false;
  const exchange::RouteTables& tables = vhost.routes->tables();
  if (exchange.empty()) return !tables.expected_at_default_exchange[index_of(what.reason)];
  const exchange::Exchange* found = tables.find_exchange(exchange);
  return found == nullptr || !found->expected_discards[index_of(what.reason)];
}

DiscardLabel label_of(const QueueHost& queue, const Discard& what) {
  DiscardLabel label{what.reason, what.because};
  const std::string& name = queue.identity().name;
  if (is_waiting_queue(name)) {
    label.queue = name.substr(kWaitingQueuePrefix.size());
  } else if (queue.settings().delays) {
    label.is_delayed = true;
  } else {
    label.queue = name;
  }
  return label;
}

void keep_dropped(Loop& loop, const QueueHost& queue, const queue::Effect& effect) {
  DiscardKeeper& keeper = *queues_of(loop).keeper();
  DiscardLabel label = label_of(queue, {effect.discarded});
  label.user = keeper.drains().user();
  keeper.add(queue.identity().vhost, std::move(label), queue.store_key(), effect);
}

}  // namespace leveret::server
