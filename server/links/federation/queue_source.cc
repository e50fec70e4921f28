#include "server/links/federation/queue_source.h"

#include <algorithm>

#include "server/links/transfer/ends.h"

namespace leveret::server {

void QueueLinkSource::prepare(AmqpClient& client, const Url& uri) {
  hop_ = {uri.shown(), plan_.upstream_name(), plan_.settings().trust_user_id};
  // As with keep_routing, only an administrator's message may name an exchange that it has not
  // passed.
  const Url& here = context_.settings.destination.uris.front();
  keeps_exchange_ = context_.rights().identity_for(here).source == Identity::Source::kLocal;
  has_queue_ = is_running_ = false;
  provide_queue(client, context_.settings.source, [this](ProvidedQueue) { has_queue_ = true; });
}

LinkTime QueueLinkSource::advance(AmqpClient& client, bool may_consume) {
  // Each batch ends the demand of even a fast consumer for a moment. Cancelling at once would cost
  // two round trips each time, so at first the link only withholds its acks.
  // Cancelling can delete an auto-delete queue with its backlog, so that waits much longer.
  const std::chrono::milliseconds cancel_delay(plan_.auto_delete ? 600'000 : 100);
  if (!has_queue_) return LinkTime::max();
  const bool has_demand = inputs_.has_demand;
  is_running_ |= !has_demand || is_consuming();
  const LinkTime now = LinkClock::now();
  cancel_at_ = has_demand ? LinkTime::max() : std::min(cancel_at_, now + cancel_delay);
  if (has_demand && may_consume && !has_consumer())
    consume(client, hop_.queue, plan_.consumer_tag(),
            protocol::FieldTableBuilder().int64("x-priority", -1).take());
  if (now >= cancel_at_) cancel(client);
  return is_consuming() ? cancel_at_ : LinkTime::max();
}

bool QueueLinkSource::accept(ShovelMessage& message, bool redelivered) {
  hop_.record(message, redelivered);
  // The message keeps its route, so that a retry through a dead-letter exchange finds this queue.
  if (message.exchange.empty()) message.routing_key = plan_.name;
  if (!keeps_exchange_) message.exchange.clear();
  return true;
}

}  // namespace leveret::server
