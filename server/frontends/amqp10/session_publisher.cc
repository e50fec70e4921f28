#include "server/frontends/amqp10/session_publisher.h"

#include <algorithm>
#include <string>
#include <utility>

#include "server/frontends/amqp10/session.h"

namespace leveret::server::amqp10 {

SessionPublisher::SessionPublisher(Session& session)
    : session_(session),
      incoming_(session.connection(), session.consumers().counts(),
                {.channel = ChannelId(session.channel()),
                 .generation = session.consumers().address().generation,
                 .protocol = &kAmqp10,
                 // A client would send a released duplicate again.
                 .returns_duplicates = false}) {}

std::uint64_t SessionPublisher::number(std::uint32_t handle, std::uint32_t delivery_id,
                                       const RoutedPublish& publish) {
  Pending delivery{handle, delivery_id};
  if (publish.queues->size() == 1) delivery.only_queue = publish.queues->front();
  ++unconfirmed_;
  last_seq_ = pending_.add(delivery);
  return last_seq_;
}

void SessionPublisher::on_submitted(const Submitted& result) {
  pending_.expect(last_seq_, result.outcomes);
  settle(last_seq_, !result.refused, result.returned != nullptr);
}

void SessionPublisher::commit(Commit work, Callback<bool> then) {
  ++unconfirmed_;
  commits_.emplace(++last_commit_, std::move(then));
  const Published published = incoming_.commit(std::move(work), last_commit_);
  if (published.outcomes == 0) end_commit(last_commit_, !published.refused);
}

void SessionPublisher::end_commit(std::uint64_t seq, bool accepted) {
  --unconfirmed_;
  commits_.extract(seq).mapped()(accepted);
  session_.connection().touch_output();
}

void SessionPublisher::settle(std::uint64_t seq, bool accepted, bool is_returned) {
  Pending& delivery = pending_.settle(seq);
  if (is_returned) delivery.outcome = Kind::kReleased;
  if (!accepted) delivery.outcome = Kind::kRejected;
  if (pending_.entries()[seq - pending_.front_number()].waits > 0) return;
  conclude(delivery);
  while (pending_.ready() != nullptr) pending_.pop();
}

void SessionPublisher::conclude(const Pending& delivery) {
  if (delivery.outcome == Kind::kRejected) [[unlikely]] {
    const auto explained = [to = session_.consumers().address(), id = delivery.delivery_id](
                               Loop& loop, const PublishRefusal& refusal) {
      const auto* connection = connections_of(loop).find_as<Amqp10Connection>(to.connection);
      if (Session* session = connection == nullptr ? nullptr : connection->find_session(to))
        session->publisher().reject(id, refusal);
    };
    return explain_refusal(session_.connection().loop(), delivery.only_queue, explained);
  }
  --unconfirmed_;
  if (delivery.outcome == Kind::kAccepted) incoming_.count_confirmed(1);
  if (delivery.delivery_id != range_.first + range_.count || delivery.outcome != range_.outcome ||
      // Some clients cannot iterate over a range that wraps around.
      delivery.delivery_id == 0)
    write_outcomes();
  if (range_.count == 0) range_ = {delivery.delivery_id, 0, delivery.outcome};
  ++range_.count;
  session_.connection().touch_output();
}

void SessionPublisher::write_outcomes() {
  if (range_.count == 0) return;
  const Range range = std::exchange(range_, {});
  wire::Disposition disposition{
      wire::Role::kReceiver, range.first, {}, /*settled=*/true, {range.outcome}};
  if (range.count > 1) disposition.last = range.first + (range.count - 1);
  session_.write(disposition);
}

// The entries of `info` are those of RabbitMQ 4.3.
void SessionPublisher::reject(std::uint32_t delivery_id, const PublishRefusal& refusal) {
  --unconfirmed_;
  std::string info;
  wire::Writer writer(info);
  const auto map = writer.begin_map();
  if (!refusal.queue.empty()) writer.symbol("queue").string(refusal.queue);
  writer.symbol("reason").symbol(refusal.is_store_failure ? "unavailable" : "maxlen");
  writer.end(map);
  wire::Error error{condition::kResourceLimitExceeded, "a queue is at its length limit"};
  if (refusal.is_store_failure) error = {condition::kInternalError, "the message cannot be stored"};
  error.info = wire::Value::of(info);
  write_outcomes();
  session_.write(wire::Disposition{
      wire::Role::kReceiver, delivery_id, {}, /*settled=*/true, {Kind::kRejected, error}});
  session_.connection().review_credit_soon();
}

std::uint64_t SessionPublisher::unconfirmed_of(std::uint32_t handle) const {
  const auto is_own = [handle](const auto& it) { return it.handle == handle && it.waits > 0; };
  return static_cast<std::uint64_t>(std::ranges::count_if(pending_.entries(), is_own));
}

}  // namespace leveret::server::amqp10
