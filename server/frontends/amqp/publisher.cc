#include "server/frontends/amqp/publisher.h"

#include <utility>

#include "config/model/refusals.h"
#include "protocol/methods.h"
#include "protocol/properties.h"
#include "queue/message_headers.h"
#include "server/core/clients/loop_gathers.h"
#include "server/core/queues/home_queues.h"
#include "server/frontends/amqp/channel.h"
#include "server/frontends/amqp/message_frames.h"
#include "server/frontends/amqp/session.h"

// basic.publish from its content header to its queues.
namespace leveret::server {

using protocol::AmqpError;

Publisher::Publisher(Session& session, Channel& channel)
    : session_(session),
      channel_(channel),
      incoming_(session, channel.id().value),
      tx_charge_(session) {}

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
  ++counts_[Count::kPublish];
  counts_[Count::kRouted] += memo_.queues().size();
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
  hand_out(
      queue::Message::from_frames({publish.names(), publish.content, publish.header_size}, parts),
      queues);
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
    return refuse_publish(std::move(*error), complete);
  }
  // At once: a full disk may keep the rest from being read.
  if (!incoming_.fits_on_disk(parts)) return fail(disk_full_error(header.body_size));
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

void Publisher::refuse_too_costly() {
  if (mode_ == Mode::kConfirm) return settle_publish(confirms_.add(1), false);
  fail(config::precondition_error(
      "the content rules for a message to exchange '" + incoming_.exchange() +
      "' exceed the work limit; send a smaller message, or simplify the rule that the broker's log "
      "names"));
}

void Publisher::refuse_gather() {
  if (mode_ == Mode::kConfirm) return settle_publish(confirms_.add(1), false);
  fail(gather_limit_error());
}

void Publisher::finish_publish() {
  queue::MessageRef message = std::move(message_);
  session_.note_publish(message->body_size());
  // A gather gets this reply at the commit, so that a reply which is rolled back does not count.
  if (mode_ == Mode::kTransaction && incoming_.is_gather_reply()) [[unlikely]] {
    const bool replied = parse_gather_address(incoming_.routing_key()).has_value();
    return route_publish(std::move(message), replied);
  }
  incoming_.deliver_if_reply(std::move(message), [this](queue::MessageRef same, bool replied) {
    route_publish(std::move(same), replied);
  });
}

void Publisher::route_publish(queue::MessageRef message, bool replied) {
  GatherPtr gather;
  if (incoming_.starts_gather()) [[unlikely]] {
    gather = incoming_.reserve_gather();
    if (gather == nullptr) return refuse_gather();
  }
  const std::vector<QueueId>& queues = incoming_.route(&message, mode_ == Mode::kTransaction);
  const Claims claims = incoming_.take_claims();
  // A refusal may destroy the channel, and this object with it.
  Session& session = session_;
  const std::uint64_t rule_work = incoming_.routed().rule_work;
  if (incoming_.routed().too_costly) {
    refuse_too_costly();
  } else if (!incoming_.fits_on_disk(*message, queues)) {
    fail(disk_full_error(message->body_size()));
  } else {
    accept_publish(std::move(message), queues, replied, gather, claims);
  }
  // One read may bring thousands of messages. Rule work counts like fan-out, so that the loop
  // serves other clients between costly ones.
  constexpr std::uint64_t kWorkPerQueueEntry = 128;
  if (rule_work >= kWorkPerQueueEntry) session.note_fan_out(rule_work / kWorkPerQueueEntry);
}

void Publisher::accept_publish(queue::MessageRef message, const std::vector<QueueId>& queues,
                               bool replied, GatherPtr& gather, const Claims& claims) {
  const bool unroutable = queues.empty() && !replied;
  // A shovel retries whatever is returned, and a duplicate would be returned every time.
  if (unroutable && incoming_.routed().duplicate &&
      session_.client_capability("leveret.confirm_duplicates"))
    incoming_.clear_mandatory();
  if (incoming_.exchange() != counted_exchange_) {
    pass_on_counts();
    counted_exchange_ = incoming_.exchange();
    memo_.forget();
  }
  incoming_.count(queues.size(), !unroutable, &counts_, mode_ == Mode::kTransaction);
  const Routed& routed = incoming_.routed();
  if (mode_ == Mode::kTransaction) {
    if (!charge_transaction(*message, queues.size())) return;
    tx_publishes_.push_back({std::move(message),
                             queues,
                             incoming_.is_mandatory(),
                             replied,
                             routed,
                             session_.client().vhost()->routes,
                             {},
                             std::move(gather)});
    if (incoming_.exchange().empty() && !replied) note_missing(&tx_publishes_.back().missing);
    if (claims) tx_publishes_.back().route_again = incoming_.route_again();
    return;
  }
  routed.update_slip(&message);
  routed.remember(message);
  if (unroutable && incoming_.is_mandatory()) return_unroutable(message, gather.get());
  if (gather != nullptr) [[unlikely]]
    gathers_of(session_.loop()).open(std::move(gather), queues.size());
  if (!replied) remember_publish(*message, queues);
  hand_out(message, queues, claims);
}

void Publisher::remember_publish(const queue::Message& message,
                                 const std::vector<QueueId>& queues) {
  if (queues.empty() || queues.size() > PublishMemo::kQueuesMax || !incoming_.is_repeatable())
    return;
  memo_.put(message, incoming_.is_mandatory(), incoming_.route_versions(), queues,
            incoming_.route_events());
}

void Publisher::hand_out(const queue::MessageRef& message, const std::vector<QueueId>& queues,
                         const Claims& claims) {
  follow_route(queues);
  if (queues.size() > 1) session_.note_fan_out(queues.size());
  if (mode_ == Mode::kPlain) {
    bool refused = false;
    publish_to(message, 0, queues, claims, &refused);
    return;
  }
  // One more outcome than the queues give, settled last: whatever they answer in between, the tag
  // is not told before all of them were asked.
  const std::uint64_t tag = confirms_.add(1);
  bool refused = false;
  const std::uint32_t pending = publish_to(message, tag, queues, claims, &refused);
  if (pending > 0) confirms_.expect_more(tag, pending);
  settle_publish(tag, !refused);
}

// A publisher whose messages all go to one other loop had better live there.
void Publisher::follow_route(const std::vector<QueueId>& queues) {
  const std::uint16_t here = session_.loop().index();
  if (queues.empty() || queues.front().loop == here || mode_ == Mode::kTransaction) return;
  for (const QueueId& id : queues) {
    if (id.loop != queues.front().loop) return;
  }
  session_.move_towards(queues.front().loop, false);
}

std::uint32_t Publisher::publish_to(const queue::MessageRef& message, std::uint64_t publish_seq,
                                    const std::vector<QueueId>& queues, const Claims& claims,
                                    bool* refused) {
  const Published published =
      enqueue_publish(session_, channel_.address(), publish_seq, message, queues, claims);
  session_.note_published(published);
  *refused |= published.refused;
  return published.outcomes;
}

void Publisher::return_unroutable(queue::MessageRef message, const Gather* gather) {
  if (gather != nullptr) message = request_as_sent(*gather, *message);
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
