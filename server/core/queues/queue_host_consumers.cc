#include <algorithm>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "server/core/queues/delivery_count.h"
#include "server/core/queues/effects_lease.h"
#include "server/core/queues/home_queues.h"
#include "server/core/queues/paging.h"
#include "server/core/queues/queue_host.h"
#include "server/core/queues/stream_host.h"
#include "server/runtime/loop/ask.h"
#include "server/runtime/process/log_area.h"

// A queue's consumers: who they are, why they are paused, and the way of a delivery to them.
namespace leveret::server {
namespace {

// Under way to one consumer on another loop: enough to keep its socket busy while the credit comes
// back, little enough to bound memory.
constexpr std::uint64_t kWindowBytes = 256 * 1024;
constexpr MonotonicMs kReturnsTimeout = 1000;

// Of two prefetch counts, of which 0 means none.
std::uint16_t stricter(std::uint16_t a, std::uint16_t b) {
  return a == 0 || b == 0 ? std::max(a, b) : std::min(a, b);
}

void log_withheld(const QueueIdentity& queue, const Consumer& link, const queue::Message& message) {
  log_of(LogArea::kQueue)
      .error(
          "consumer '{}' of queue '{}' in vhost '{}' does not get a message with routing key '{}': "
          "its "
          "properties take {} bytes, too many for the frame_max of that connection; it stays in "
          "the "
          "queue",
          link.tag, queue.name, queue.vhost, message.routing_key(), message.properties().size());
}

}  // namespace

QueueHost::ConsumeResult QueueHost::consume(const Consumer& consumer, Receiver* local,
                                            std::uint16_t global_prefetch) {
  loop_.assert_home();
  if (auto error = check_owner(consumer.to.connection)) return {std::move(error), {}, 0};
  if (auto error = check_terms(consumer, global_prefetch)) return {std::move(error), {}, 0};
  // As in RabbitMQ, nobody has a stream to itself.
  const bool is_shared = !stream_ && (!links_.empty() || settings().single_active_consumer);
  if (core_.has_exclusive_consumer() || (consumer.terms.exclusive && is_shared)) {
    const std::string text =
        "queue '" + identity_.name + "' in vhost '" + identity_.vhost + "' in exclusive use";
    return {protocol::make_error(protocol::ReplyCode::kAccessRefused, text), {}, 0};
  }
  return {std::nullopt, add_link(consumer, local, global_prefetch), ack_timeout_ms()};
}

std::optional<protocol::AmqpError> QueueHost::check_terms(const Consumer& consumer,
                                                          std::uint16_t global_prefetch) const {
  if (stream_)
    return inner_ ? in_use_error("in exclusive use") : stream_->check(consumer, global_prefetch);
  config::ConsumerArguments ignored;
  return config::parse_consumer_arguments({identity_.vhost, identity_.name},
                                          protocol::FieldTable(consumer.arguments), &ignored);
}

bool QueueHost::feed_readers(std::size_t budget) {
  const HomeQueues& home = queues_of(loop_);
  for (queue::Effect delivery;
       !home.lease_expired() && stream_->readers().next(&budget, &delivery);) {
    if (delivery.kind == queue::Effect::Kind::kDeliver) {
      deliver(delivery);
      continue;
    }
    Link& link = *static_cast<Link*>(delivery.cookie);
    stream_->report_costly_filter(link);
    cancel_notice(link);
    cancel(link.id);
  }
  return budget == 0;
}

ConsumerId QueueHost::add_link(const Consumer& consumer, Receiver* local,
                               std::uint16_t global_prefetch) {
  auto link = std::make_unique<Link>(Link{consumer});
  queue::ConsumerSpec terms = consumer.terms;
  terms.cookie = link.get();
  terms.prefetch = stricter(terms.prefetch, global_prefetch);
  terms.frame_max = header_room(terms.frame_max);
  const ConsumerId id =
      stream_ ? stream_->add_reader(consumer, terms) : core_.add_consumer(terms, loop_.now());
  link->id = id;
  link->local = local;
  links_.emplace(id, std::move(link));
  queues_of(loop_).mark_dirty(*this);
  return id;
}

void QueueHost::cancel(ConsumerId id) {
  loop_.assert_home();
  const Link* link = find_link(id);
  if (link == nullptr) return;
  if ((link->paused & kPausedByMemory) != 0) --starved_;
  const bool in_turn = settings().single_active_consumer && !link->terms.no_ack;
  if (in_turn && link->bytes_under_way > 0) wait_for_returns(link->to.loop);
  EffectsLease effects(loop_);
  stream_ ? stream_->readers().remove(id) : core_.remove_consumer(id, loop_.now(), effects.get());
  links_.erase(id);
  execute(*effects);
  queues_of(loop_).mark_dirty(*this);
}

void QueueHost::consume_inner(std::shared_ptr<InnerConsumer> consumer) {
  loop_.assert_home();
  constexpr std::uint16_t kPrefetch = 256;
  std::vector<ConsumerId> others;
  for (const auto& [id, other] : links_) {
    cancel_notice(*other);
    others.push_back(id);
  }
  Consumer broker;
  broker.terms = {.exclusive = true, .prefetch = kPrefetch};
  add_link(broker, consumer.get(), 0);
  // The others go only now, or an auto-delete queue would go with the last of them.
  for (const ConsumerId other : others) cancel(other);
  inner_ = std::move(consumer);
}

void QueueHost::cancel_inner() {
  loop_.assert_home();
  if (!inner_ || links_.empty()) return;
  for (const MessageSeq seq : inner_->unacknowledged())
    stream_ ? stream_->readers().settle(seq, /*done=*/false) : core_.undeliver(seq);
  cancel(links_.begin()->first);
  inner_.reset();
}

// The consumer's loop gives back what has missed it, and answers behind that.
void QueueHost::wait_for_returns(std::uint16_t loop) {
  awaits_returns_ = true;
  core_.hold_deliveries(true);
  const auto came = [id = identity_.id, wait = ++waits_for_returns_](Loop& home) {
    if (QueueHost* host = queues_of(home).find(id)) host->returns_came(wait);
  };
  round_trip(loop_, loop, came);
  // The answer may be held up by a full disk, which only consumers can empty.
  loop_.call_at(loop_.now() + kReturnsTimeout, came);
}

void QueueHost::returns_came(std::uint64_t wait) {
  if (wait != waits_for_returns_) return;
  awaits_returns_ = false;
  follow_lease();
  queues_of(loop_).mark_dirty(*this);
}

void QueueHost::follow_lease() {
  loop_.assert_home();
  // The core of a stream delivers to its log only; feed_readers() holds the clients.
  core_.hold_deliveries(awaits_returns_ || (!stream_ && queues_of(loop_).lease_expired()));
}

void QueueHost::pause(ConsumerId id, PauseReason reason) {
  loop_.assert_home();
  Link* link = find_link(id);
  if (link == nullptr) return;
  if (link->paused == 0)
    stream_ ? stream_->readers().set_paused(id, true) : core_.pause_consumer(id);
  link->paused |= reason;
}

void QueueHost::resume(ConsumerId id, PauseReason reason) {
  loop_.assert_home();
  Link* link = find_link(id);
  if (link == nullptr || (link->paused & reason) == 0) return;
  link->paused &= static_cast<std::uint8_t>(~reason);
  if (reason == kPausedByMemory) --starved_;
  if (link->paused != 0) return;
  if (stream_) return stream_->readers().set_paused(id, false);
  core_.resume_consumer(id);
  if (core_.counts().ready == 0) return;
  // Room under a global prefetch goes to whoever is resumed first, not to whose turn comes first.
  if (reason == kPausedByPrefetch) pump(1);
  queues_of(loop_).mark_dirty(*this);
}

void QueueHost::set_global_prefetch(ConsumerId id, std::uint16_t count) {
  loop_.assert_home();
  const Link* link = find_link(id);
  if (link == nullptr || stream_) return;
  core_.set_prefetch(id, stricter(link->terms.prefetch, count));
  queues_of(loop_).mark_dirty(*this);
}

void QueueHost::return_window(ConsumerId id, std::uint64_t bytes) {
  loop_.assert_home();
  Link* link = find_link(id);
  if (link == nullptr) return;
  link->bytes_under_way -= std::min(bytes, link->bytes_under_way);
  if (link->bytes_under_way < kWindowBytes) resume(id, kPausedByWindow);
}

void QueueHost::tell_ack_timeout() {
  for (const auto& [id, link] : links_) {
    if (link->terms.no_ack) continue;
    loop_.send(link->to.loop,
               AckTimeoutMail{link->to, link->key, identity_.name, ack_timeout_ms()});
  }
}

bool QueueHost::relay(const protocol::WholePublish& publish) {
  loop_.assert_home();
  const auto* link = static_cast<const Link*>(core_.relay_target());
  if (link == nullptr || link->local == nullptr) return false;
  const Receiver::Taken taken = link->local->relay(publish);
  if (taken == Receiver::Taken::kNo) return false;
  core_.relayed();
  delivered_at_ = loop_.now();
  ++unreported_[Count::kPublish];
  ++unreported_[Count::kDeliverNoAck];
  if (taken == Receiver::Taken::kLast) pause(link->id, kPausedByOutput);
  return true;
}

void QueueHost::deliver(queue::Effect& effect) {
  delivered_at_ = loop_.now();
  auto& link = *static_cast<Link*>(effect.cookie);
  if (effect.withheld) [[unlikely]]
    return log_withheld(identity_, link, *effect.message);
  unreported_.add_delivery(effect.no_ack ? Count::kDeliverNoAck : Count::kDeliver,
                           effect.redelivered);
  if (effect.delivery_count > 0 && counts_deliveries()) {
    effect.message = with_delivery_count(*effect.message, effect.delivery_count);
  }
  if (paging_of(loop_).holds_deliveries()) [[unlikely]]
    starve(link);
  if (link.local != nullptr) {
    if (link.local->deliver(effect) == Receiver::Taken::kLast) {
      pause(link.id, kPausedByOutput);
    }
    return;
  }
  DeliverMail mail{link.to,
                   link.key,
                   link.id,
                   identity_.id,
                   effect.seq,
                   std::move(effect.message),
                   effect.delivery_count,
                   effect.redelivered,
                   effect.no_ack,
                   effect.appended ? store_key_ : 0};
  link.bytes_under_way += mail.message->footprint();
  loop_.send(link.to.loop, std::move(mail));
  if (link.bytes_under_way >= kWindowBytes) pause(link.id, kPausedByWindow);
}

void QueueHost::starve(Link& link) {
  if (stream_ || link.terms.no_ack || (link.paused & kPausedByMemory) != 0) return;
  const std::uint64_t unacked = core_.unacked_bytes(link.id);
  if (unacked < kUnackedAlways) return;
  pause(link.id, kPausedByMemory);
  ++starved_;
  if (std::exchange(link.starved_logged, true)) return;
  log_of(LogArea::kQueue)
      .warn(
          "memory is short, and consumer '{}' of queue '{}' in vhost '{}' has {} MiB "
          "unacknowledged: "
          "it gets no more until it acknowledges; a prefetch count avoids this",
          link.tag, identity_.name, identity_.vhost, unacked >> 20);
}

void QueueHost::feed_starved() {
  loop_.assert_home();
  if (starved_ == 0) [[likely]]
    return;
  std::vector<ConsumerId> fed;
  for (const auto& [id, link] : links_) {
    if ((link->paused & kPausedByMemory) != 0 &&
        (!paging_of(loop_).holds_deliveries() || core_.unacked_bytes(id) < kUnackedAlways)) {
      fed.push_back(id);
    }
  }
  for (ConsumerId id : fed) resume(id, kPausedByMemory);
}

void QueueHost::cancel_notice(Link& link) {
  loop_.send(link.to.loop, CancelMail{link.to, link.key});
}

QueueHost::Link* QueueHost::find_link(ConsumerId id) {
  const auto at = links_.find(id);
  return at == links_.end() ? nullptr : at->second.get();
}

}  // namespace leveret::server
