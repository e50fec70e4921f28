#include <algorithm>

#include "server/frontends/amqp10/link.h"
#include "server/frontends/amqp10/session.h"

namespace leveret::server::amqp10 {

ClientConsumer* OutgoingLink::consumer() const {
  return session_.consumers().find(consumer_key_);
}

void OutgoingLink::take_flow(const wire::Flow& flow) {
  if (flow.link_credit) {
    // The client's credit includes the deliveries that it has not seen yet (section 2.6.7).
    const std::uint32_t unseen = delivery_count_ - flow.delivery_count.value_or(0);
    credit_ = *flow.link_credit - std::min(unseen, *flow.link_credit);
  }
  drains_ = flow.drain;
  on_flow(flow);
}

void OutgoingLink::advance(std::uint32_t count) {
  delivery_count_ += count;
  credit_ -= std::min(count, credit_);
}

void OutgoingLink::send(const OutgoingDelivery& delivery) {
  advance(1);
  session_.output().send(*this, delivery);
}

void OutgoingLink::send_flow(std::optional<std::uint32_t> available,
                             const wire::Value& properties) {
  if (!is_attached()) return;
  session_.output().send_flow(*this, {.handle = handle_,
                                      .delivery_count = delivery_count_,
                                      .link_credit = credit_,
                                      .available = available,
                                      .drain = drains_,
                                      .properties = properties});
}

void OutgoingLink::drop_unfinished() {
  session_.output().drop_waiting(*this);
}

void OutgoingLink::describe(Amqp10Details::Session* details) const {
  Amqp10Details::OutgoingLink& link = details->outgoing.emplace_back();
  describe_link(&link);
  link.sends_settled = settle_mode_ == wire::SenderSettleMode::kSettled;
  if (const ClientConsumer* own = consumer()) link.queue = own->queue_name;
}

}  // namespace leveret::server::amqp10
