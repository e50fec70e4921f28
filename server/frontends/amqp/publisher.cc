#include "server/frontends/amqp/publisher.h"

#include <utility>

#include "protocol/methods.h"
#include "protocol/properties.h"
#include "queue/message/message_headers.h"
#include "server/core/queues/home_queues.h"
#include "server/frontends/amqp/channel.h"
#include "server/frontends/amqp/message_frames.h"
#include "server/frontends/amqp/session.h"

// basic.publish from its content header to its queues.
namespace leveret::server {
namespace {

WaitsForRoom requested_waiting(Session& session) {
  // Waiting messages are outside the length limit. So only users who could create a shovel on this
  // broker may ask for it.
  const Identity& user = session.client().identity();
  const bool is_allowed = session.kind() == ConnectionKind::kShovel ||
                          user.has_tag("policymaker") || user.has_tag("administrator");
  if (!is_allowed || !session.client_capability("leveret.wait_for_room"))
    return WaitsForRoom::kNever;
  return session.client_capability("leveret.one_exchange") ? WaitsForRoom::kIfExchangeIsShared
                                                           : WaitsForRoom::kAlways;
}

}  // namespace

using protocol::AmqpError;

Publisher::Publisher(Session& session, Channel& channel)
    : session_(session),
      channel_(channel),
      incoming_(
          session, channel.consumers().counts(),
          {.channel = channel.id(),
           .generation = channel.generation(),
           // A shovel retries whatever is returned, and a duplicate would be returned every time.
           .returns_duplicates = !session.client_capability("leveret.confirm_duplicates"),
           .waits_for_room = requested_waiting(session)}) {
  transaction_.on_roll_back([this](const AmqpError& error) { fail(error); });
}

void Publisher::begin_publish(std::string_view exchange, std::string_view routing_key,
                              bool mandatory) {
  session_.loop().assert_home();
  incoming_.begin(exchange, routing_key, mandatory);
}

// The short way, for a publish that came in one piece and is like the one before it.
bool Publisher::on_whole_publish(const protocol::WholePublish& publish) {
  session_.loop().assert_home();
  if (mode_ == Mode::kTransaction ||
      publish.body.size() > session_.settings().limits.max_message_size) {
    return false;
  }
  const RouteVersions versions = incoming_.route_versions();
  if (!memo_.matches(publish.args, publish.properties, versions)) {
    if (!memo_.matches_with_events(publish.args, publish.properties, versions)) return false;
    incoming_.count_events(memo_.events());
  }
  session_.note_publish(publish.body.size());
  incoming_.count(memo_.queues().size());
  const Loop& loop = session_.loop();
  const QueueId& first = memo_.queues().front();
  QueueHost* only = memo_.queues().size() == 1 && first.loop == loop.index()
                        ? queues_of(loop).find(first)
                        : nullptr;
  if (only != nullptr && only->relay(publish)) {
    if (mode_ == Mode::kConfirm) settle_publish(confirms_.add(1), true);
    return true;
  }
  const std::vector<QueueId>& queues =
      memo_.queues().size() > 1 ? relay_fan_out(publish) : memo_.queues();
  if (queues.empty()) {
    if (mode_ == Mode::kConfirm) settle_publish(confirms_.add(1), true);
    return true;
  }
  queue::Message::Parts parts = memo_.parts();
  parts.body_size = publish.body.size();
  const queue::MessageRef message =
      queue::Message::from_frames({publish.names(), publish.content, publish.header_size}, parts);
  const std::uint64_t tag = number_publish(queues);
  const Published published = incoming_.hand_out(message, queues, tag);
  if (tag != 0) await_outcomes(tag, published);
  return true;
}

const std::vector<QueueId>& Publisher::relay_fan_out(const protocol::WholePublish& publish) {
  const Loop& loop = session_.loop();
  const HomeQueues& home = queues_of(loop);
  // If one of the queues stores the message, no client may get it before the record is written.
  for (const QueueId& id : memo_.queues()) {
    const QueueHost* host = id.loop == loop.index() ? home.find(id) : nullptr;
    if (host == nullptr || !host->may_relay()) return memo_.queues();
  }
  not_relayed_.clear();
  for (const QueueId& id : memo_.queues()) {
    if (!home.find(id)->relay(publish)) not_relayed_.push_back(id);
  }
  session_.note_fan_out(memo_.queues().size() - not_relayed_.size());
  return not_relayed_;
}

void Publisher::on_content_header(const protocol::ContentHeader& header, bool complete) {
  session_.loop().assert_home();
  queue::Message::Parts parts;
  if (auto error =
          incoming_.check(header.properties, header.body_size, channel_.reply_name(), &parts)) {
    // A full disk may keep the rest from being read.
    if (error->code == protocol::ReplyCode::kContentTooLarge) return fail(std::move(*error));
    return refuse_publish(std::move(*error), complete);
  }
  message_ = queue::Message::create(parts);
  if (complete) finish_publish();
}

void Publisher::on_content_body(std::string_view body, bool complete) {
  session_.loop().assert_home();
  if (message_) queue::Message::append_body(message_, body);
  if (!complete) return;
  if (refusal_) return fail(*std::exchange(refusal_, std::nullopt));
  if (message_) finish_publish();
}

void Publisher::fail(AmqpError error) {
  error.class_id = protocol::BasicPublish::class_id;
  error.method_id = protocol::BasicPublish::method_id;
  channel_.fail(std::move(error));
}

// A client that hears of a refusal earlier may answer in the middle of the content.
void Publisher::refuse_publish(AmqpError error, bool complete) {
  session_.loop().assert_home();
  if (complete) return fail(std::move(error));
  refusal_ = std::move(error);
}

void Publisher::finish_publish() {
  if (mode_ == Mode::kTransaction) {
    return transaction_.add(std::move(message_), [this](const ErrorResult& error) {
      if (error) fail(*error);
    });
  }
  const auto retry = [this](const queue::MessageRef& same) {
    message_ = same;
    finish_publish();
  };
  if (incoming_.pauses_for_deletion(message_, retry)) [[unlikely]]
    return message_.reset();
  incoming_.submit(
      std::move(message_),
      [this](const AmqpError& error) {
        if (mode_ == Mode::kPlain || error.code == protocol::ReplyCode::kContentTooLarge)
          return fail(error);
        settle_publish(confirms_.add(1), false);
      },
      [this](const RoutedPublish& publish) {
        remember_publish(publish);
        return number_publish(*publish.queues);
      },
      [this](const Submitted& result) {
        if (result.returned) return_unroutable(result.returned);
        if (mode_ == Mode::kConfirm) await_outcomes(confirms_.last(), result);
      });
}

void Publisher::remember_publish(const RoutedPublish& publish) {
  if (publish.changes_exchange) memo_.forget();
  const std::vector<QueueId>& queues = *publish.queues;
  if (publish.replied || queues.empty() || queues.size() > PublishMemo::kQueuesMax ||
      !incoming_.is_repeatable())
    return;
  memo_.put(*publish.message, publish.mandatory, incoming_.route_versions(), queues,
            incoming_.route_events());
}

std::uint64_t Publisher::number_publish(const std::vector<QueueId>& queues) {
  follow_route(queues);
  // One more outcome than the queues give, settled last: whatever they answer in between, the tag
  // is not told before all of them were asked.
  return mode_ == Mode::kConfirm ? confirms_.add(1) : 0;
}

void Publisher::await_outcomes(std::uint64_t tag, const Published& published) {
  if (published.outcomes > 0) confirms_.expect_more(tag, published.outcomes);
  settle_publish(tag, !published.refused);
}

// A publisher whose messages all go to one other loop had better live there.
void Publisher::follow_route(const std::vector<QueueId>& queues) {
  const std::uint16_t here = session_.loop().index();
  if (queues.empty() || queues.front().loop == here) return;
  for (const QueueId& id : queues) {
    if (id.loop != queues.front().loop) return;
  }
  session_.move_towards(queues.front().loop, false);
}

void Publisher::return_unroutable(const queue::MessageRef& message) {
  const std::size_t size_before = session_.output().size();
  // Confirms of earlier publishes keep their place before it.
  write_confirms();
  session_.write(
      channel_.id(),
      protocol::BasicReturn{.reply_code = static_cast<std::uint16_t>(protocol::ReplyCode::kNoRoute),
                            .reply_text = "NO_ROUTE",
                            .exchange = message->exchange(),
                            .routing_key = message->routing_key()});
  // The address for a direct reply is longer than the name that the client has sent for it.
  const queue::MessageRef fitted = queue::fitted(message, session_.frame_max());
  write_content_frames(session_.output(), session_.frame_max(), channel_.id(),
                       fitted ? fitted : with_headers(*message, {}));
  session_.note_reply(size_before);
  session_.note_adds_replies();
}

}  // namespace leveret::server
