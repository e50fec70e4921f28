#include <algorithm>
#include <chrono>
#include <utility>

#include "config/model/refusals.h"
#include "server/frontends/amqp/ack_timeouts.h"
#include "server/frontends/amqp/channel.h"
#include "server/frontends/amqp/session.h"

// The part of a channel that sees to it that deliveries are acknowledged in time.
namespace leveret::server {
namespace {

// A look over very many deliveries that have no timeout, beside a few with a short one, takes no
// more than this part of the time.
constexpr MonotonicMs kPauseFactor = 20;

// RabbitMQ's text, with the delivery named inside it: a reply text that is too long is cut at the
// end.
std::string overdue_text(ChannelId channel, const AckTimeouts::Overdue& overdue) {
  const AckTimeouts::Watch& watch = overdue.watch;
  std::string text = "delivery acknowledgement on channel " + std::to_string(channel.value) +
                     " timed out. Timeout value used: " + std::to_string(watch.timeout_ms) +
                     " ms. Delivery tag " + std::to_string(overdue.delivery_tag) + ", ";
  text += watch.consumer_tag.empty() ? "basic.get" : "consumer '" + watch.consumer_tag + "'";
  return text + ", queue '" + watch.queue +
         "'. This timeout value can be configured, see consumers doc guide to learn more";
}

}  // namespace

void Channel::set_ack_timeout(ChannelConsumer& consumer, const std::string& queue,
                              std::int64_t ms) {
  session_.loop().assert_home();
  if (ms < 0) ms = session_.default_ack_timeout_ms();
  if (consumer.terms.no_ack || consumer.ack_timeout_ms == ms) return;
  consumer.ack_timeout_ms = ms;
  if (!ack_timeouts_) ack_timeouts_ = std::make_unique<AckTimeouts>();
  ack_timeouts_->watch_consumer(consumer.key, {ms, consumer.tag, queue});
  if (!unacked_.empty()) watch_acks();
}

void Channel::queue_ack_timeout_changed(ConsumerKey key, const std::string& queue,
                                        std::int64_t ms) {
  session_.loop().assert_home();
  const auto at = consumers_.find(key);
  if (at == consumers_.end() || at->second->own_ack_timeout_ms) return;
  set_ack_timeout(*at->second, queue, ms);
}

void Channel::set_get_ack_timeout(const QueueId& id, const std::string& queue, std::int64_t ms) {
  session_.loop().assert_home();
  if (ms < 0) ms = session_.default_ack_timeout_ms();
  if (!ack_timeouts_) {
    if (ms == 0) return;
    ack_timeouts_ = std::make_unique<AckTimeouts>();
  }
  ack_timeouts_->watch_gets(id, {ms, "", queue});
  if (ms != 0) watch_acks();
}

void Channel::start_watching_acks() {
  watching_acks_ = true;
  ack_timeouts_->mark(session_.loop().now(), last_delivery_tag_);
  session_.channels().watch_acks(ack_timeouts_->interval_ms());
}

std::optional<MonotonicMs> Channel::check_ack_timeouts() {
  session_.loop().assert_home();
  if (!watching_acks_) return std::nullopt;
  if (unacked_.empty()) {
    // A rollback would bring deliveries back.
    if (!tx_settles_.empty()) return ack_timeouts_->interval_ms();
    watching_acks_ = false;
    ack_timeouts_->reset();
    return std::nullopt;
  }
  const MonotonicMs now = session_.loop().now();
  // Another channel of the connection has asked for this look.
  if (now < next_ack_look_) return next_ack_look_ - now;
  ack_timeouts_->mark(now, last_delivery_tag_);
  const auto* oldest = unacked_.find_oldest([](const auto&) { return true; });
  ack_timeouts_->forget_before(oldest->tag);
  const auto begin = session_.loop().clock().now_us();
  if (const auto overdue = ack_timeouts_->find_overdue(now, unacked_)) {
    session_fail(config::precondition_error(overdue_text(id_, *overdue)));
    return std::nullopt;
  }
  const auto took = (session_.loop().clock().now_us() - begin) / 1000;
  next_ack_look_ = now + kPauseFactor * took;
  return std::max(ack_timeouts_->interval_ms(), next_ack_look_ - now);
}

}  // namespace leveret::server
