#include "server/core/queues/delivery/queue_dispatcher.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "config/model/stream_arguments.h"
#include "queue/message/message_headers.h"
#include "queue/message/message_view.h"
#include "server/core/queues/dead_letters/death_history.h"
#include "server/core/queues/delivery/delivery_count.h"
#include "server/core/queues/effects_lease.h"
#include "server/core/queues/home_queues.h"
#include "server/core/queues/memory/paging.h"
#include "server/core/queues/publish/link_trailer.h"
#include "server/core/queues/queue_host.h"
#include "server/runtime/loop/ask.h"
#include "server/runtime/process/log_area.h"

namespace leveret::server {
namespace {

// Leaves *selector empty if the consumer has no x-rule.
std::optional<protocol::AmqpError> read_selector(const QueueIdentity& queue,
                                                 const Consumer& consumer,
                                                 std::shared_ptr<const queue::Selector>* selector) {
  std::shared_ptr<const config::rule::Expression> rule;
  auto error = config::parse_consumer_rule({queue.vhost, queue.name},
                                           protocol::FieldTable(consumer.arguments), &rule);
  if (rule) *selector = std::make_shared<queue::Selector>(std::move(rule));
  return error;
}

[[gnu::noinline]] void add_link_headers(const Consumer& link, queue::MessageRef* message) {
  queue::MessageRef marked = with_republished_deaths(*message);
  if (queue::header_fits(*marked, link.terms.frame_max)) *message = std::move(marked);
  if (link.takes_trailers) add_trailer_header(message, link.terms.frame_max);
}

}  // namespace

QueueDispatcher::QueueDispatcher(Loop& loop, QueueHost& host)
    : ConsumerDispatcher(loop, host), core_(host.core()), meter_(paging_of(loop).meter()) {}

std::optional<protocol::AmqpError> QueueDispatcher::check_consumer(
    const Consumer& consumer, std::uint16_t /*global_prefetch*/) const {
  const QueueIdentity& identity = host_.identity();
  config::ConsumerArguments ignored;
  if (auto error = config::parse_consumer_arguments(
          {identity.vhost, identity.name}, protocol::FieldTable(consumer.arguments), &ignored))
    return error;
  std::shared_ptr<const queue::Selector> selector;
  if (auto error = read_selector(identity, consumer, &selector)) return error;
  const bool is_shared = has_consumers() || core_.settings().single_active_consumer;
  if (core_.consumers().has_exclusive() || (consumer.terms.exclusive && is_shared))
    return identity.error(protocol::ReplyCode::kAccessRefused, "in exclusive use");
  return std::nullopt;
}

ConsumerId QueueDispatcher::add_consumer(const Consumer& consumer,
                                         const queue::ConsumerSpec& terms) {
  queue::ConsumerSpec spec = terms;
  read_selector(host_.identity(), consumer, &spec.selector);
  if (terms.no_ack && core_.settings().limits_groups())
    warn_about_groups({.auto_ack_consumers = 1});
  if (core_.consumers().empty()) host_.statistics().capacity().restart(loop_.now());
  return core_.add_consumer(spec, loop_.now());
}

void QueueDispatcher::remove_consumer(const ConsumerLink& link, queue::Effects* effects) {
  if (core_.settings().single_active_consumer && (link.terms.no_ack || link.bytes_in_flight > 0))
    begin_handover(link.to.loop);
  const bool was_active = is_single_active(link.id).value_or(false);
  core_.remove_consumer(link.id, loop_.now(), effects);
  if (!was_active || core_.consumers().empty()) return;
  ConsumerLink& successor = *find_link(core_.consumers().all().front()->id);
  if (successor.grant.number > 0) schedule_answer(successor);
}

std::optional<bool> QueueDispatcher::is_single_active(ConsumerId id) const {
  const queue::ConsumerSet& consumers = core_.consumers();
  if (!consumers.has_single_active()) return std::nullopt;
  return !consumers.empty() && consumers.all().front()->id == id;
}

bool QueueDispatcher::pump(std::size_t budget) {
  loop_.assert_home();
  if (has_waiting_holders_) [[unlikely]]
    review_holders();
  const bool has_more = host_.pump_core(budget);
  answer_grants();
  return has_more;
}

void QueueDispatcher::deliver(queue::Effect& delivery) {
  loop_.assert_home();
  // As in RabbitMQ 3.10, a consumer is not told a delivery count of 0.
  if (delivery.delivery_count > 0 && host_.counts_deliveries() && !delivery.withheld) {
    queue::MessageRef counted = with_delivery_count(*delivery.message, delivery.delivery_count);
    // No space was reserved for the count if a policy turned it on after the consumer started.
    if (queue::header_fits(*counted, link_of(delivery).terms.frame_max))
      delivery.message = std::move(counted);
  }
  if (link_of(delivery).is_link) [[unlikely]]
    add_link_headers(link_of(delivery), &delivery.message);
  send(delivery);
  if (meter_.is_tight() && !meter_.has_room(MemoryUse::kHolding, held_by(link_of(delivery))))
      [[unlikely]]
    review_holders();
}

void QueueDispatcher::settle(SettleKind kind, std::span<const MessageSeq> seqs,
                             const queue::Amendment* amendment) {
  loop_.assert_home();
  EffectsLease effects(loop_);
  if (kind == SettleKind::kAck) host_.statistics().count(Count::kAck, seqs.size());
  core_.settle(kind, seqs, loop_.now(), effects.get(), amendment);
  host_.execute(*effects);
  if (!core_.has_ready() && !has_waiting_holders_) return;
  // As in RabbitMQ, returned credit is used before the client's next method is handled. A cancel
  // that follows an ack therefore does not prevent the next delivery.
  if (rule_of(kind).is_answer && rule_of(kind).removes()) host_.pump_core(seqs.size());
  queues_of(loop_).mark_dirty(host_);
}

void QueueDispatcher::on_resumed(ConsumerId id, PauseReason reason) {
  core_.resume_consumer(id);
  if (!core_.has_ready()) return;
  // Credit under a global prefetch limit goes to the consumer that is resumed first, not to the one
  // whose queue is pumped first.
  if (reason == kPausedByPrefetch) host_.pump_core(1);
  queues_of(loop_).mark_dirty(host_);
}

void QueueDispatcher::set_global_prefetch(ConsumerId id, std::uint16_t count) {
  loop_.assert_home();
  const ConsumerLink* link = find_link(id);
  if (link == nullptr) return;
  core_.set_prefetch(id, stricter_prefetch(link->terms.prefetch, count));
  queues_of(loop_).mark_dirty(host_);
}

void QueueDispatcher::warn_about_groups(const queue::SelectionCounts& counts) {
  const QueueIdentity& identity = host_.identity();
  if (counts.auto_ack_consumers > 0 && !std::exchange(warned_of_auto_ack_, true)) {
    log_of(LogArea::kQueue)
        .warn(
            "queue '{}' in vhost '{}' has x-group-by and a consumer with automatic "
            "acknowledgement, so messages of one group can be processed at the same time. Use "
            "manual acknowledgement",
            identity.name, identity.vhost);
  }
  if (counts.ungrouped > 0 && !std::exchange(warned_of_missing_key_, true)) {
    log_of(LogArea::kQueue)
        .warn(
            "queue '{}' in vhost '{}' has got a message without a value for its x-group-by field "
            "{}. Such messages are not kept in order. Check the field: a bare name is a header, "
            "and a property needs the prefix 'properties.'",
            identity.name, identity.vhost, core_.settings().group_by.value_or(""));
  }
}

void QueueDispatcher::report_details(QueueState* state) {
  // A publish, a consumer or a policy can be the cause, and the message path must not log.
  if (state->selection) warn_about_groups(*state->selection);
  if (const queue::Entry* first = core_.front()) {
    const queue::MessageView properties(*first->message);
    state->head_is_dead_letter = properties.headers && properties.headers->find("x-death");
    state->head_timestamp = properties.timestamp;
    state->head_age_ms = loop_.now() - first->published_at;
  }
  if (!has_consumers()) return;
  for (const auto& [id, link] : links()) {
    if ((link->paused & kPausedByMemory) == 0) continue;
    if (state->holder && held_by(*link) <= state->holder->bytes) continue;
    state->holder = {link->tag, core_.consumers().find(id)->unacked, held_by(*link),
                     held_by(*link) == unsent_bytes_};
  }
  const ConsumerLink& oldest = *find_link(core_.consumers().all().front()->id);
  if (oldest.terms.exclusive) state->exclusive_tag = oldest.tag;
  if (core_.settings().single_active_consumer) state->active_tag = oldest.tag;
  for (const auto& consumer : core_.consumers().all()) {
    state->unacked_by_consumer.emplace_back(consumer->id, consumer->unacked);
    if (consumer->grants_credit)
      state->credit_by_consumer.emplace_back(consumer->id, consumer->credit.left());
  }
}

std::uint64_t QueueDispatcher::held_by(const ConsumerLink& link) const {
  const queue::QueueConsumer* consumer = core_.consumers().find(link.id);
  return std::max(unsent_bytes_,
                  consumer == nullptr ? 0 : consumer->unacked * queue::kUnackedEntryBytes);
}

void QueueDispatcher::review_holders() {
  has_waiting_holders_ = false;
  std::uint64_t least = UINT64_MAX;
  for (const auto& [id, link] : links()) {
    const std::uint64_t held = held_by(*link);
    if (meter_.has_room(MemoryUse::kHolding, held)) {
      resume(id, kPausedByMemory);
      continue;
    }
    pause(id, kPausedByMemory);
    has_waiting_holders_ = true;
    // The others wait for their own sockets, whose progress leads here again.
    if (link->unsent_bytes == 0) least = std::min(least, held);
    // Many queues with a little unsent output each wait only for a moment.
    if ((held == unsent_bytes_ && held >> 20 == 0) || std::exchange(warned_of_holder_, true))
      continue;
    const QueueIdentity& queue = host_.identity();
    log_of(LogArea::kQueue)
        .warn("memory is full, and queue '{}' in vhost '{}' holds {} KiB of it: {}", queue.name,
              queue.vhost, held >> 10,
              held == unsent_bytes_
                  ? "its consumers get no more until they read their messages"
                  : fmt::format("consumer '{}' gets no more until it acknowledges some of its {} "
                                "messages; set a prefetch limit",
                                link->tag, held / queue::kUnackedEntryBytes));
  }
  if (least != UINT64_MAX) paging_of(loop_).wait_as_holder(host_.id(), least);
}

void QueueDispatcher::begin_handover(std::uint16_t consumer_loop) {
  constexpr MonotonicMs kTimeoutMs = 1000;
  in_handover_ = true;
  update_hold();
  const auto end = [this, id = host_.id(), number = ++last_handover_](Loop& home) {
    // The dispatcher lives as long as its queue.
    if (queues_of(home).find(id) != nullptr) end_handover(number);
  };
  // Mail keeps its order, so the answer arrives after the deliveries that were given back.
  round_trip(loop_, consumer_loop, end);
  // A full disk can delay the answer, and only consumers can free that disk.
  loop_.call_at(loop_.now() + kTimeoutMs, end);
}

void QueueDispatcher::end_handover(std::uint64_t number) {
  if (number != last_handover_) return;
  in_handover_ = false;
  update_hold();
  queues_of(loop_).mark_dirty(host_);
}

void QueueDispatcher::update_hold() {
  loop_.assert_home();
  core_.hold_deliveries(in_handover_ || host_.is_draining() || queues_of(loop_).lease_expired());
}

}  // namespace leveret::server
