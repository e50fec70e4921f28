#include "server/frontends/amqp10/consumer_link.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "protocol/amqp10/field_values.h"
#include "protocol/properties.h"
#include "protocol/utf8.h"
#include "server/core/clients/store_state.h"
#include "server/frontends/amqp10/link_kinds.h"
#include "server/frontends/amqp10/message_encoding.h"
#include "server/frontends/amqp10/reply_link.h"
#include "server/frontends/amqp10/session.h"

namespace leveret::server::amqp10 {
namespace {

// Returns the entries of a field table. The client layer checks their values.
std::string consumer_arguments_of(const wire::Value& link_properties) {
  protocol::FieldTableBuilder table;
  if (const auto priority = link_properties.find("rabbitmq:priority"))
    wire::add_field(table, "x-priority", *priority);
  if (const auto timeout = link_properties.find("rabbitmq:consumer-timeout"))
    wire::add_field(table, "x-consumer-timeout", *timeout);
  return table.take();
}

bool is_terminal_outcome(const wire::DeliveryState& state) {
  using Kind = wire::DeliveryState::Kind;
  return state.kind >= Kind::kAccepted && state.kind <= Kind::kModified;
}

Error cancellation_error(CancelMail::Reason reason, const std::string& queue) {
  switch (reason) {
    case CancelMail::Reason::kAccessRevoked:
      return {condition::kUnauthorizedAccess, "read access to " + queue + " was revoked"};
    case CancelMail::Reason::kCostlyRule:
      return {condition::kResourceLimitExceeded,
              "the filter exceeds the work limit for a message of " + queue + "; simplify it"};
    case CancelMail::Reason::kQueueGone:
      break;
  }
  return {condition::kResourceDeleted, queue + " was deleted"};
}

}  // namespace

// The session's ClientConsumers owns it. It is cancelled before its link is removed.
struct ConsumerLink::Subscriber final : ClientConsumer {
  Taken deliver(const queue::Effect& delivery) override {
    Amqp10Connection& connection = link->connection();
    if (delivery.appended) connection.note_reliance();
    link->deliver(delivery, {0, queue, delivery.seq, key}, delivery.appended);
    return connection.after_delivery(queue, delivery.consumer);
  }
  bool take(const DeliverMail& mail) override {
    link->deliver(mail, {0, queue, mail.seq, key, mail.store_key}, mail.store_key != 0);
    return true;
  }
  void on_supply(const SupplyMail& mail) override { link->on_supply(mail); }

  ConsumerLink* link = nullptr;
};

std::shared_ptr<Link> make_consumer_link(Session& session, const wire::Attach& attach) {
  if (auto replies = make_reply_link(session, attach)) return replies;
  return std::make_shared<ConsumerLink>(session, attach);
}

ConsumerLink* ConsumerLink::of(const ClientConsumers& consumers, ConsumerKey key) {
  // No other kind of link starts a consumer.
  const auto* subscriber = static_cast<const Subscriber*>(consumers.find(key));
  return subscriber == nullptr ? nullptr : subscriber->link;
}

// Attaching.

void ConsumerLink::start() {
  // This comes first, so that a refused link declares nothing.
  if (const auto error = session().consumers().check_room()) return fail(*error);
  if (const auto error = client().objects().check_room(Held::kConsumers)) return fail(*error);
  const auto resolved = [this](const ResolvedSource& source) {
    owned_ = source.owned;
    if (source.error) return fail(*source.error);
    // Deliveries are cheapest on the loop of their queue.
    connection().move_then(source.queue->id().loop, [this, source] { consume(source); });
  };
  resolve_source(connection(), request(), connection().agreement().container_id, resolved);
}

void ConsumerLink::consume(const ResolvedSource& source) {
  sends_settled_ = request().snd_settle_mode == wire::SenderSettleMode::kSettled;
  // A message that is too large for the client must stay in its queue, so with such a limit the
  // link acknowledges each message itself. Some clients announce a huge limit in place of none.
  no_ack_ = sends_settled_ && (max_message_size() == 0 || max_message_size() >= INT32_MAX);
  filters_ = source.filters;

  auto added = std::make_unique<Subscriber>();
  added->link = this;
  // A stream stores the offset of its consumer under the tag.
  added->tag = name().empty() ? std::to_string(handle())
                              : name().substr(0, protocol::utf8_cut(name(), UINT8_MAX));
  added->terms = {.no_ack = no_ack_, .exclusive = source.exclusive, .grants_credit = true};
  added->arguments = source.arguments + consumer_arguments_of(request().properties);
  added->topic = source.topic;
  const auto started = [this, source, subscriber = added.get()](const ErrorResult& error) {
    if (error) return fail(*error);
    queue_ = subscriber->queue;
    key_ = subscriber->key;
    set_consumer(key_);
    send_attach(source);
  };
  session().consumers().start(*source.queue, std::move(added), started);
}

void ConsumerLink::send_attach(const ResolvedSource& source) {
  wire::Attach attach = answer();
  wire::Source& terminus = attach.source.emplace(source.answer());
  if (is_terminal_outcome(terminus.default_outcome)) {
    wire::Writer writer(encoded_default_);
    wire::encode(writer, wire::Source{.default_outcome = terminus.default_outcome});
  }
  terminus.default_outcome = default_outcome();
  std::string outcomes;
  wire::Writer(outcomes).symbols(
      {"amqp:accepted:list", "amqp:rejected:list", "amqp:released:list", "amqp:modified:list"});
  terminus.outcomes = wire::Value::of(outcomes);
  accept(attach);
}

wire::DeliveryState ConsumerLink::default_outcome() const {
  wire::Source source;
  if (wire::decode(wire::Value::of(encoded_default_), &source)) return source.default_outcome;
  return {.kind = wire::DeliveryState::Kind::kReleased};
}

ErrorResult ConsumerLink::check_access() const {
  const ClientConsumer* own = consumer();
  if (own == nullptr) return std::nullopt;
  if (auto refusal = client().access().read_queue(own->queue_name)) return refusal;
  if (!own->topic) return std::nullopt;
  return client().access().bind_topic(own->topic->source, own->topic->routing_key);
}

void ConsumerLink::describe(Amqp10Details::Session* details) const {
  OutgoingLink::describe(details);
  details->outgoing.back().filters = filters_;
}

// Credit.

void ConsumerLink::on_flow(const wire::Flow& flow) {
  if (flow.properties.find("txn-id"))
    return fail(Error{
        condition::kNotImplemented,
        "transactional acquisition is not supported; name the transaction in the disposition"});
  if (drains() || flow.echo) asked_in_grant_ = last_grant_ + 1;
  pass_on_credit(flow.echo);
}

void ConsumerLink::set_overdue(bool is_overdue) {
  is_overdue_ = is_overdue;
  if (is_attached()) pass_on_credit(/*echo=*/false);
}

void ConsumerLink::pass_on_credit(bool echo) {
  if (const ClientConsumer* own = consumer())
    session().consumers().grant_credit(
        *own, {++last_grant_, taken_ + (is_overdue_ ? 0 : credit()), drains(), echo});
}

void ConsumerLink::on_supply(const SupplyMail& supply) {
  // One flow answers all drains and echoes so far, so it waits for the last of them.
  if (!is_attached() || supply.grant < asked_in_grant_) return;
  if (asked_in_grant_ == 0 && supply.active == reported_active_) return;
  asked_in_grant_ = 0;
  if (drains()) advance(credit());
  std::string properties;
  if (supply.active && supply.active != reported_active_) {
    reported_active_ = supply.active;
    wire::Writer writer(properties);
    const auto map = writer.begin_map();
    writer.symbol("rabbitmq:active").boolean(*supply.active).end(map);
  }
  send_flow(static_cast<std::uint32_t>(std::min<std::uint64_t>(supply.available, UINT32_MAX)),
            wire::Value::of(properties));
}

// Deliveries.

template <typename Delivery>
void ConsumerLink::deliver(const Delivery& delivery, const ClientConsumers::Entry& entry,
                           bool is_stored) {
  ++taken_;
  const queue::MessageRef& message = delivery.message;
  const Attempts attempts{delivery.redelivered, delivery.delivery_count, delivery.plain_returns};
  const auto pieces = is_attached() ? encode_for(*this, *message, attempts) : std::nullopt;
  if (!pieces) {
    stop_credit();
    if (no_ack_) return give_back(connection().loop(), {auto_acked(entry.queue, delivery)});
    return declined_.push_back(entry);
  }
  ClientConsumers& consumers = session().consumers();
  const std::uint64_t tag = consumers.record(entry, sends_settled_, attempts.redelivered);
  if (sends_settled_ && !no_ack_) consumers.settle_unsent(SettleKind::kAck, queue_, entry.seq);
  // RabbitMQ's Go client drops a reply that arrives before the confirm of its request.
  const bool is_held =
      is_stored && !sends_settled_ && protocol::has_reply_to(message->properties());
  AutoAcked settled = sends_settled_ ? auto_acked(entry.queue, delivery) : AutoAcked();
  send({*pieces, &message, tag, sends_settled_, is_held, sends_settled_ ? &settled : nullptr});
  if (is_held) release_after_confirm(tag);
}

void ConsumerLink::release_after_confirm(std::uint64_t tag) {
  after_confirms(
      connection().loop(), queue_, [to = session().consumers().address(), tag](Loop& loop) {
        const auto* connection = connections_of(loop).find_as<Amqp10Connection>(to.connection);
        Session* session = connection == nullptr ? nullptr : connection->find_session(to);
        if (session == nullptr) return;
        session->write_outcomes();
        session->output().release(tag);
      });
}

void ConsumerLink::stop_credit() {
  if (const ClientConsumer* own = consumer())
    session().consumers().grant_credit(*own, {++last_grant_, 0});
}

void ConsumerLink::on_unsent(std::uint64_t tag) {
  session().consumers().unacked().take(tag, &declined_);
  return_declined();
}

void ConsumerLink::return_declined() {
  ClientConsumers::Entries entries = std::exchange(declined_, {});
  session().consumers().settle(SettleKind::kNeverSent, entries);
}

// Detaching.

void ConsumerLink::on_consumer_cancelled(CancelMail::Reason reason) {
  const ClientConsumer* own = consumer();
  if (own == nullptr) return;
  fail(cancellation_error(
      reason, "queue '" + own->queue_name + "' in vhost '" + client().vhost_name() + "'"));
}

// The oldest message may have made the worker give up. A delivery limit must not drop the others,
// which were only prefetched. A worker that has settled a message may simply be done. If it is not,
// the bad message comes first next time. Qpid JMS reports its failures itself.
ConsumerKey ConsumerLink::suspect() const {
  return has_outcome_ || connection().agreement().is_qpid_jms ? 0 : key_;
}

void ConsumerLink::release(Ending ending, const std::function<void()>& done) {
  Connection::LoopSet loops;
  // A session that ends returns the messages of all its links by itself.
  if (key_ != 0 && ending != Ending::kSessionEnded) {
    ClientConsumers& consumers = session().consumers();
    if (const ClientConsumer* own = consumer()) consumers.cancel_now(*own);
    return_declined();
    if (suspect() != 0) consumers.settle_oldest({key_}, SettleKind::kRequeue, &loops);
    consumers.requeue(key_, SettleKind::kRequeueUnprocessed);
    loops.insert(queue_.loop);
    if (outcomes_are_stalled(connection().loop())) loops.clear();
  }
  connection().fence_returned(loops, [this, ending, done] {
    release_queue(connection(), owned_, ending == Ending::kClosed,
                  [this, done](const ErrorResult& error) {
                    if (error) fail(*error);
                    done();
                  });
  });
}

}  // namespace leveret::server::amqp10
