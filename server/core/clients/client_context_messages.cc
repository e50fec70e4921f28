// The operations of ClientContext that run once for each message.
#include "config/model/refusals.h"
#include "server/core/clients/client_context.h"
#include "server/core/clients/incoming_publish.h"
#include "server/core/clients/loop_gathers.h"
#include "server/core/clients/names.h"
#include "server/core/clients/questions.h"
#include "server/core/queues/discards.h"
#include "server/core/queues/tracing.h"

namespace leveret::server {

using protocol::make_error;
using protocol::ReplyCode;

std::optional<ReadableQueue> ClientContext::find_readable_queue(std::string_view name,
                                                                ErrorResult* error) const {
  std::string stripped = strip_line_ends(name);
  *error = access().read_queue(stripped);
  if (*error) return std::nullopt;
  if (const auto id = vhost_->routes->find_queue(stripped))
    return ReadableQueue(*id, std::move(stripped), rights_->version());
  *error = config::no_queue_error(stripped, vhost_name());
  return std::nullopt;
}

void ClientContext::get(const ReadableQueue& queue, bool no_ack, std::uint32_t frame_max,
                        std::uint16_t channel, Callback<GetResult> then) {
  if (vhost_->routes->tables().tracing) [[unlikely]] {
    then = [this, name = queue.name(), channel, answer = std::move(then)](const GetResult& result) {
      if (result.got) {
        trace_delivery(connection_.loop(), vhost_name(), traced_as(channel), result.got->message,
                       name, result.got->redelivered);
      }
      answer(result);
    };
  }
  ask_queue<GetResult>(
      connection_, queue.id(),
      [no_queue = config::no_queue_error(queue.name(), vhost_name()), no_ack, frame_max,
       id = connection_.id()](QueueHost* host, const auto& reply) {
        if (host == nullptr) return reply({no_queue});
        if (auto refusal = host->check_taker(id, "basic.get")) return reply({std::move(refusal)});
        host->touch();
        host->get({no_ack, frame_max,
                   [reply, frame_max, key = host->store_key(), timeout_ms = host->ack_timeout_ms()](
                       std::optional<queue::MessageQueue::Got> got) {
                     if (got && got->withheld)
                       return reply({header_too_large_error(*got->message, frame_max)});
                     reply({std::nullopt, std::move(got), key, timeout_ms});
                   }});
      },
      std::move(then),
      [id = queue.id(), no_ack](Loop& loop, const GetResult& result) {
        if (!result.got) return;
        if (no_ack) return discard_delivery(loop, id, kConsumerHasLeft);
        loop.send(id.loop, SettleMail{SettleMail::Kind::kUndeliver, id, {result.got->seq}});
      });
}

void ClientContext::publish(const PublishRequest& request, std::uint64_t seq,
                            Callback<PublishResult> then) {
  const auto incoming = std::make_shared<IncomingPublish>(connection_);
  incoming->begin(request.exchange, request.routing_key, request.mandatory);
  queue::Message::Parts parts;
  if (auto error = incoming->check(request.properties, request.body.size(), "", &parts))
    return then({error});
  if (!incoming->fits_on_disk(parts)) return then({disk_full_error(parts.body_size)});
  ConnectionCounters& counters = connections_of(connection_.loop()).counters();
  counters.totals.sizes.add(parts.body_size);
  throttle_.count(parts.body_size);
  const auto route = [this, incoming, seq, &counters, then = std::move(then)](
                         queue::MessageRef message, bool replied) {
    GatherPtr gather;
    if (incoming->starts_gather()) {
      gather = incoming->reserve_gather();
      if (gather == nullptr) return then({gather_limit_error()});
    }
    const std::vector<QueueId>& queues = incoming->route(&message);
    const Claims claims = incoming->take_claims();
    if (incoming->routed().too_costly) return then({.error = std::nullopt, .refused = true});
    if (!incoming->fits_on_disk(*message, queues))
      return then({disk_full_error(message->body_size())});
    const bool routed = replied || !queues.empty();
    Counts counts;
    incoming->count(queues.size(), routed, &counts);
    counters.add_published(vhost_name(), incoming->exchange(), counts, /*for_confirm=*/seq != 0);
    incoming->routed().update_slip(&message);
    incoming->routed().remember(message);
    if (gather != nullptr) gathers_of(connection_.loop()).open(std::move(gather), queues.size());
    const ChannelAddress from{connection_.id(), connection_.loop().index(), {}, 0};
    const Published published = enqueue_publish(connection_, from, seq, message, queues, claims);
    then({std::nullopt, routed, published.refused, published.outcomes});
  };
  incoming->deliver_if_reply(queue::Message::create(parts, request.body), route);
}

protocol::AmqpError header_too_large_error(const queue::Message& message, std::uint32_t frame_max) {
  return make_error(ReplyCode::kContentTooLarge,
                    "message from exchange '" + std::string(message.exchange()) +
                        "', routing key '" + std::string(message.routing_key()) +
                        "': its headers take more than frame_max, " + std::to_string(frame_max) +
                        " bytes on this connection");
}

}  // namespace leveret::server
