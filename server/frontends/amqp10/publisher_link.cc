#include <algorithm>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "protocol/amqp10/incoming_message.h"
#include "protocol/base/large_scratch.h"
#include "protocol/limits.h"
#include "protocol/utf8.h"
#include "server/frontends/amqp10/link_kinds.h"
#include "server/frontends/amqp10/session.h"
#include "server/frontends/amqp10/session_publisher.h"
#include "server/frontends/amqp10/termini.h"
#include "server/frontends/amqp10/transactions.h"

namespace leveret::server::amqp10 {
namespace {

// Other brokers schedule such a message. A time in the past is left over from an earlier retry.
ErrorResult check_delivery_time(const wire::Sections& sections, const Loop& loop) {
  constexpr std::int64_t kClockSkewMs = 1000;
  const auto time = sections.annotations.find("x-opt-delivery-time");
  if (!time ||
      time->timestamp().value_or(time->integer().value_or(0)) <= loop.wall_ms() + kClockSkewMs)
    return std::nullopt;
  return protocol::make_error(
      protocol::ReplyCode::kNotImplemented,
      "a publisher cannot set x-opt-delivery-time; send x-delay to a delayed exchange");
}

// A link on which the client publishes to a queue, to an exchange, or to each message's `to`.
class PublisherLink final : public IncomingLink {
 public:
  PublisherLink(Session& session, const wire::Attach& attach)
      : IncomingLink(session, attach, session.connection().settings().limits.max_message_size,
                     /*publishes=*/true) {}

  ErrorResult check_access() const override;
  void describe(Amqp10Details::Session* details) const override;

 private:
  using Kind = ResolvedTarget::Kind;

  void start() override;
  void release(Ending ending, const std::function<void()>& done) override;
  bool takes_more() override;
  void review_target() override;
  void on_message(const IncomingDelivery& delivery) override {
    publish_message(delivery, /*may_declare=*/true);
  }
  void on_lost() override;

  void publish_message(const IncomingDelivery& delivery, bool may_declare);
  void declare_and_publish(const IncomingDelivery& delivery, std::string_view address);
  ErrorResult find_route(const wire::Sections& sections);
  void submit(const IncomingDelivery& delivery, queue::MessageRef message);
  void add_to_transaction(const IncomingDelivery& delivery, queue::MessageRef message);
  void check_durability();
  void follow_queues(const std::vector<QueueId>& queues);
  void refuse(const IncomingDelivery& delivery, const protocol::AmqpError& refusal);

  Kind kind_ = Kind::kAnonymous;
  MessageRoute route_;
  OwnedQueue owned_;
  const MonotonicMs attached_at_ = connection().loop().now();
  std::uint64_t reviewed_routes_ = 0;  // their version
  bool has_reached_queue_ = false;
  bool has_checked_durability_ = false;
  std::set<QueueId> checked_queues_;  // of an anonymous link
};

void PublisherLink::start() {
  resolve_target(connection(), request(), [this](const ResolvedTarget& target) {
    if (target.error) return fail(*target.error);
    kind_ = target.kind;
    route_ = target.route;
    owned_ = target.owned;
    wire::Attach attach = answer();
    attach.target = target.answer;
    accept(attach);
  });
}

void PublisherLink::release(Ending ending, const std::function<void()>& done) {
  connection().after_outcomes([this, ending, done] {
    release_queue(connection(), owned_, ending == Ending::kClosed,
                  [this, done](const ErrorResult& error) {
                    if (error) fail(*error);
                    done();
                  });
  });
}

ErrorResult PublisherLink::check_access() const {
  return kind_ == Kind::kAnonymous ? std::nullopt : client().access().publish(route_.exchange);
}

void PublisherLink::describe(Amqp10Details::Session* details) const {
  IncomingLink::describe(details);
  if (session().unconfirmed() > 0)
    details->incoming.back().unconfirmed = session().publisher().unconfirmed_of(handle());
}

bool PublisherLink::takes_more() {
  constexpr std::uint64_t kUnconfirmedMax = 4096;
  if (may_store_trailers(connection().loop())) return session().unconfirmed() < kUnconfirmedMax;
  // A new cluster needs a few seconds to learn which formats its nodes read.
  constexpr MonotonicMs kFormatWaitMs = 10'000;
  if (connection().loop().now() - attached_at_ >= kFormatWaitMs) {
    fail(Error{condition::kPreconditionFailed,
               "cannot store AMQP 1.0 messages until every cluster node and warm standby has "
               "connected with a release that reads them, and max_store_format allows them; see "
               "`leveretctl cluster status` and the log of each node"});
  }
  return false;
}

// As in RabbitMQ, a link that has never reached its queue stays, and its messages are released.
void PublisherLink::review_target() {
  if (!has_reached_queue_) return;
  const auto& routes = *client().vhost()->routes;
  if (std::exchange(reviewed_routes_, routes.version()) == routes.version() ||
      routes.find_queue(route_.routing_key))
    return;
  fail(Error{condition::kResourceDeleted, fmt::format("queue '{}' in vhost '{}' was deleted",
                                                      route_.routing_key, client().vhost_name())});
}

ErrorResult PublisherLink::find_route(const wire::Sections& sections) {
  if (kind_ == Kind::kQueue || kind_ == Kind::kExchange) return std::nullopt;
  const std::string_view subject = sections.properties.subject.text().value_or("");
  if (kind_ == Kind::kAnonymous)
    return find_message_route(sections.properties.to.text(), subject, sections.annotations,
                              &route_);
  if (subject.size() > protocol::kShortStringMax || !protocol::valid_utf8(subject)) {
    return protocol::make_error(
        protocol::ReplyCode::kPreconditionFailed,
        "the subject is the routing key, and must be UTF-8 of 255 bytes at most");
  }
  route_.routing_key = subject;
  return std::nullopt;
}

void PublisherLink::publish_message(const IncomingDelivery& delivery, bool may_declare) {
  thread_local wire::IncomingMessage converter;
  if (delivery.payload.size() > LargeScratch::kKeptBytes) {
    Loop& loop = connection().loop();
    loop.call_at(loop.now(), [](Loop&) { converter.release_large_buffers(); });
  }
  wire::Sections sections;
  wire::StoredForm stored;
  wire::MessageError invalid = wire::parse_sections(delivery.payload, &sections);
  if (!invalid)
    invalid =
        converter.convert(sections, request_frame_max(connection().settings().limits), &stored);
  if (invalid) fail(Error{condition::kDecodeError, std::string(*invalid)});
  review_target();
  if (invalid || !is_attached()) {
    if (delivery.settled) on_lost();
    return;
  }
  if (const ErrorResult refusal = find_route(sections)) return refuse(delivery, *refusal);
  if (const ErrorResult refusal = check_delivery_time(sections, connection().loop()))
    return refuse(delivery, *refusal);
  if (route_.declares_queue && may_declare &&
      !client().vhost()->routes->find_queue(route_.routing_key))
    return declare_and_publish(delivery, *sections.properties.to.text());

  IncomingPublish& incoming = session().publisher().incoming();
  incoming.set_confirming(!delivery.settled);
  incoming.set_expects_unroutable(route_.accepts_unroutable);
  incoming.begin(route_.exchange, route_.routing_key,
                 /*mandatory=*/!delivery.settled && !route_.accepts_unroutable);
  queue::Message::Parts parts;
  if (const ErrorResult refusal =
          incoming.check(stored.properties, delivery.payload.size(), "", &parts))
    return refuse(delivery, *refusal);
  // Clients leave the default priority out.
  parts.priority = sections.header.priority.value_or(wire::kDefaultPriority);
  if (parts.persistent && !has_checked_durability_) check_durability();
  submit(delivery.with_payload({}), queue::Message::create(parts, stored.body, stored.trailer));
}

void PublisherLink::declare_and_publish(const IncomingDelivery& delivery,
                                        std::string_view address) {
  const auto copy = std::make_shared<const std::string>(delivery.payload);
  const IncomingDelivery kept = delivery.with_payload(*copy);
  declare_jms_queue(connection(), address, [this, copy, kept](const ErrorResult& error) {
    if (error) return refuse(kept, *error);
    connection().with_permissions(
        [this, copy, kept] { publish_message(kept, /*may_declare=*/false); });
  });
}

void PublisherLink::submit(const IncomingDelivery& delivery, queue::MessageRef message) {
  if (delivery.transaction != 0) return add_to_transaction(delivery, std::move(message));
  SessionPublisher& publisher = session().publisher();
  const auto retry = [this, delivery](const queue::MessageRef& same) { submit(delivery, same); };
  if (publisher.incoming().pauses_for_deletion(message, retry)) return;
  publisher.incoming().submit(
      std::move(message),
      [this, delivery](const protocol::AmqpError& refusal) { refuse(delivery, refusal); },
      [this, delivery, &publisher](const RoutedPublish& publish) -> std::uint64_t {
        follow_queues(*publish.queues);
        return delivery.settled ? 0 : publisher.number(handle(), delivery.id, publish);
      },
      [settled = delivery.settled, &publisher](const Submitted& result) {
        if (!settled) publisher.on_submitted(result);
      });
}

void PublisherLink::add_to_transaction(const IncomingDelivery& delivery,
                                       queue::MessageRef message) {
  using Outcome = wire::DeliveryState::Kind;
  ErrorResult error;
  const bool is_added =
      connection().transactions().add(delivery.transaction, session(), std::move(message), &error);
  if (error) return refuse(delivery, *error);
  has_reached_queue_ |= is_added && kind_ == Kind::kQueue;
  settle(delivery, {is_added ? Outcome::kAccepted : Outcome::kReleased});
}

// Whether a bare name gives a durable queue depends on the client that has used it first.
void PublisherLink::check_durability() {
  constexpr std::size_t kCheckedMax = 256;
  has_checked_durability_ = kind_ != Kind::kAnonymous || checked_queues_.size() == kCheckedMax;
  if (!route_.exchange.empty()) return;
  const auto id = client().vhost()->routes->find_queue(route_.routing_key);
  if (id && (has_checked_durability_ || checked_queues_.insert(*id).second))
    warn_unless_durable(connection().loop(), *id);
}

// A publisher is cheapest on the loop of its queues.
void PublisherLink::follow_queues(const std::vector<QueueId>& queues) {
  if (queues.empty()) return;
  has_reached_queue_ = kind_ == Kind::kQueue;
  const std::uint16_t loop = queues.front().loop;
  if (loop != connection().loop().index() &&
      std::ranges::all_of(queues, [loop](const QueueId& id) { return id.loop == loop; }))
    connection().move_towards(loop, /*repeat_request=*/false);
}

// RabbitMQ's clients expect the scopes of the first three cases.
void PublisherLink::refuse(const IncomingDelivery& delivery, const protocol::AmqpError& refusal) {
  const Error error = to_error(refusal);
  if (delivery.settled) on_lost();
  if (error.condition == condition::kUnauthorizedAccess) return session().fail(error);
  if (error.description.starts_with("user_id property"))
    return fail(Error{condition::kUnauthorizedAccess, error.description});
  if (error.condition == condition::kNotFound && kind_ != Kind::kAnonymous) {
    settle(delivery, {wire::DeliveryState::Kind::kReleased});
    return fail(error);
  }
  if (delivery.settled) return fail(error);
  settle(delivery, {wire::DeliveryState::Kind::kRejected, connection().to_wire(error)});
}

void PublisherLink::on_lost() {
  // The loss is counted for an exchange, so that has to exist.
  const bool has_exchange =
      kind_ != Kind::kAnonymous && client().vhost()->routes->find_exchange(route_.exchange);
  IncomingPublish& incoming = session().publisher().incoming();
  incoming.begin(has_exchange ? route_.exchange : "", "", /*mandatory=*/false);
  incoming.count_lost("an AMQP 1.0 client sent it settled, and it or its link was refused");
}

}  // namespace

std::shared_ptr<Link> make_publisher_link(Session& session, const wire::Attach& attach) {
  return std::make_shared<PublisherLink>(session, attach);
}

}  // namespace leveret::server::amqp10
