#include "server/frontends/stomp/sender.h"

#include <algorithm>
#include <vector>

#include "protocol/stomp/message_mapping.h"
#include "server/frontends/stomp/requests.h"
#include "server/frontends/stomp/session.h"

namespace leveret::server::stomp {
namespace {

std::optional<std::uint16_t> common_loop(const std::vector<QueueId>& queues) {
  const auto is_elsewhere = [&](const QueueId& id) { return id.loop != queues.front().loop; };
  if (queues.empty() || std::any_of(queues.begin(), queues.end(), is_elsewhere))
    return std::nullopt;
  return queues.front().loop;
}

}  // namespace

Sender::Sender(StompSession& session)
    : session_(session),
      incoming_(session, session.channel().counts(),
                {.channel = ChannelId(StompSession::kChannelNumber), .protocol = &kStomp12}) {}

Handled Sender::on_send(const wire::Frame& frame) {
  // A publisher is cheapest on the loop of its queues. It can move only between two messages,
  // because no receipt may be pending.
  if (queues_loop_ && session_.move_towards(*queues_loop_, true)) return Handled::kRepeat;
  if (const auto error =
          wire::read_destination(frame, session_.settings().stomp.topic_exchange, &destination_))
    return session_.skip(*error);
  Transaction* transaction = nullptr;
  if (const auto error = session_.transactions().find(frame, &transaction))
    return session_.skip(*error);
  if (const auto waits = declare_queue(frame)) return *waits;
  std::string_view reply_queue;
  if (const auto reply_to = frame.find("reply-to");
      reply_to && reply_to->starts_with(wire::kTempQueuePrefix)) {
    const Subscription* replies = session_.subscriptions().find(*reply_to);
    if (replies == nullptr) return session_.subscriptions().add_temporary(*reply_to);
    reply_queue = replies->queue_name;
  }
  if (const auto error = wire::encode_send_properties(frame, reply_queue, &properties_)) {
    has_declared_for_frame_ = false;
    return session_.skip(*error);
  }
  Publication publication{destination_.exchange, destination_.key, properties_, frame.body};
  if (!check(publication)) return Handled::kDone;
  has_declared_for_frame_ = false;
  if (transaction != nullptr) {
    publication.needs_queue =
        destination_.kind == wire::Destination::Kind::kQueue &&
        session_.used_queues().find(destination_.key) != UsedQueues::Kind::kAutoDelete;
    incoming_.charge(frame.body.size());
    return session_.transactions().add(*transaction, publication);
  }
  queue::MessageRef message = make_message(frame.body);
  if (incoming_.pauses_for_deletion(message, [](const auto&) {})) return Handled::kRepeat;
  submit(std::move(message));
  return Handled::kDone;
}

std::optional<Handled> Sender::declare_queue(const wire::Frame& frame) {
  using Kind = UsedQueues::Kind;
  if (destination_.kind != wire::Destination::Kind::kQueue || has_declared_for_frame_)
    return std::nullopt;
  // An auto-delete queue has gone because its subscriber has left. If it were declared again, no
  // consumer would ever come and delete it. So the message is unroutable, as in RabbitMQ.
  const Kind used = session_.used_queues().find(destination_.key);
  if (used == Kind::kAutoDelete) return std::nullopt;
  ClientContext& client = session_.client();
  const bool exists = client.vhost()->routes->find_queue(destination_.key).has_value();
  if (exists && used == Kind::kPermanent) return std::nullopt;
  QueueRequest request;
  if (const auto error = read_queue_request(frame, destination_.key, &request))
    return session_.skip(*error);
  const auto note = [this](bool auto_delete) {
    session_.used_queues().note(destination_.key, auto_delete);
  };
  if (exists && !request.is_specific) {
    client.ask_if_auto_delete(destination_.key, note);
    return Handled::kRepeat;
  }
  const auto declared = [this, note,
                         auto_delete = request.declaration.auto_delete](const auto& result) {
    if (result.error) {
      session_.refuse(*result.error);
      return;
    }
    note(auto_delete);
    has_declared_for_frame_ = true;
  };
  client.declare_queue(request.declaration, /*with_counts=*/false, declared);
  return Handled::kRepeat;
}

bool Sender::check(const Publication& publication) {
  incoming_.begin(publication.exchange, publication.routing_key, /*mandatory=*/false);
  ErrorResult error = incoming_.check(publication.properties, publication.body.size(), "", &parts_);
  if (error) session_.refuse(*error);
  return !error;
}

void Sender::submit(queue::MessageRef message) {
  const std::optional<std::string>& wanted = session_.wanted_receipt();
  incoming_.set_confirming(wanted.has_value());
  std::uint64_t receipt = 0;
  incoming_.submit(
      std::move(message), [this](const protocol::AmqpError& error) { session_.refuse(error); },
      [&](const RoutedPublish& publish) {
        queues_loop_ = common_loop(*publish.queues);
        if (wanted) receipt = session_.receipts().add({.id = wanted, .messages = 1});
        return receipt;
      },
      [&](const Submitted& result) {
        if (receipt != 0) session_.settle_receipt(receipt, !result.refused, result.outcomes);
      });
}

}  // namespace leveret::server::stomp
