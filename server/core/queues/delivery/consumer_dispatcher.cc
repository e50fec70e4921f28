#include "server/core/queues/delivery/consumer_dispatcher.h"

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "config/model/router_binding.h"
#include "config/rule/warnings.h"
#include "server/core/gather/responder.h"
#include "server/core/queues/effects_lease.h"
#include "server/core/queues/home_queues.h"
#include "server/core/queues/inspection/tracing.h"
#include "server/core/queues/queue_host.h"
#include "server/runtime/process/log_area.h"

namespace leveret::server {
namespace {

// The limit of bytes in flight to one consumer on another loop. It is large enough to keep the
// socket busy while credit comes back, and small enough to bound memory.
constexpr std::uint64_t kWindowBytes = 256 * 1024;

void log_withheld(const QueueIdentity& queue, const Consumer& consumer,
                  const queue::Message& message) {
  log_of(LogArea::kQueue)
      .error(
          "consumer '{}' of queue '{}' in vhost '{}' does not get a message with routing key '{}': "
          "its properties take {} bytes, too many for the frame_max of that connection; it stays "
          "in the queue",
          consumer.tag, queue.name, queue.vhost, message.routing_key(),
          message.properties().size());
}

}  // namespace

void ConsumerLink::set_paused(unsigned reasons) {
  constexpr unsigned kBySocket = kPausedByOutput | kPausedByWindow;
  const bool waited = (paused & kBySocket) != 0;
  const bool waits = (reasons & kBySocket) != 0;
  if (congestion && waits && !waited) ++*congestion;
  if (congestion && waited && !waits) --*congestion;
  paused = static_cast<std::uint8_t>(reasons);
}

[[gnu::always_inline]] inline void ConsumerDispatcher::send_by_mail(ConsumerLink& link,
                                                                    const queue::Effect& delivery,
                                                                    queue::MessageRef&& message) {
  DeliverMail mail{link.to,
                   link.key,
                   link.id,
                   host_.id(),
                   delivery.seq,
                   std::move(message),
                   delivery.delivery_count,
                   delivery.redelivered,
                   delivery.no_ack,
                   delivery.plain_returns,
                   delivery.appended ? host_.store_key() : 0,
                   delivery.published_at};
  link.bytes_in_flight += mail.message->footprint();
  loop_.send(link.to.loop, std::move(mail));
  if (link.bytes_in_flight >= kWindowBytes)
    pause_for_socket(link, kPausedByWindow, link.bytes_in_flight);
}

void ConsumerDispatcher::pause_for_socket(ConsumerLink& link, PauseReason reason,
                                          std::uint64_t unsent_bytes) {
  unsent_bytes_ += unsent_bytes - std::exchange(link.unsent_bytes, unsent_bytes);
  pause(link.id, reason);
}

void ConsumerDispatcher::forget_link(ConsumerId id) {
  if (const auto link = links_.extract(id)) unsent_bytes_ -= link.mapped()->unsent_bytes;
}

// Takes the place of a consumer's receiver, so that send() needs no test for tracing.
class ConsumerDispatcher::Tracer final : public Receiver {
 public:
  Tracer(ConsumerDispatcher& dispatcher, Receiver* replaced)
      : dispatcher_(dispatcher), replaced_(replaced) {}

  Receiver* replaced() const { return replaced_; }

  Taken deliver(const queue::Effect& delivery) override {
    ConsumerLink& link = link_of(delivery);
    const QueueIdentity& source = dispatcher_.host_.identity();
    trace_delivery(dispatcher_.loop_, source.vhost, *link.client, delivery.message, source.name,
                   delivery.redelivered);
    if (replaced_ != nullptr) return replaced_->deliver(delivery);
    dispatcher_.send_by_mail(link, delivery, queue::MessageRef(delivery.message));
    return Taken::kYes;
  }

 private:
  ConsumerDispatcher& dispatcher_;
  Receiver* const replaced_;  // Null for a consumer on another loop.
};

void ConsumerDispatcher::set_tracing(bool on) {
  loop_.assert_home();
  for (const auto& [id, link] : links_) set_tracing(*link, on);
}

void ConsumerDispatcher::set_tracing(ConsumerLink& link, bool on) {
  loop_.assert_home();
  if (!link.client || on == (link.tracer != nullptr)) return;
  if (on) {
    link.tracer = std::make_unique<Tracer>(*this, link.local);
    link.local = link.tracer.get();
  } else {
    link.local = static_cast<Tracer&>(*link.tracer).replaced();
    link.tracer.reset();
  }
}

std::uint16_t ConsumerDispatcher::stricter_prefetch(std::uint16_t a, std::uint16_t b) {
  return a == 0 || b == 0 ? std::max(a, b) : std::min(a, b);
}

ConsumeResult ConsumerDispatcher::consume(const Consumer& consumer, Receiver* local,
                                          std::uint16_t global_prefetch) {
  loop_.assert_home();
  if (auto error = host_.check_owner(consumer.to.connection)) return {std::move(error), {}, 0};
  if (auto error = check_consumer(consumer, global_prefetch)) return {std::move(error), {}, 0};
  log_rule_warnings(consumer);
  return {std::nullopt, add_link(consumer, local, global_prefetch), host_.ack_timeout_ms()};
}

void ConsumerDispatcher::log_rule_warnings(const Consumer& consumer) {
  const auto rule = protocol::FieldTable(consumer.arguments).find(config::kRuleArgument);
  if (!rule) return;
  const std::vector<std::string> warnings = config::rule::warnings(rule->payload);
  const std::size_t hash = std::hash<std::string_view>()(rule->payload);
  if (warnings.empty() || std::exchange(last_warned_rule_, hash) == hash) return;
  for (const std::string& warning : warnings) {
    log_of(LogArea::kQueue)
        .warn("check the rule of consumer '{}' of queue '{}' in vhost '{}': {}", consumer.tag,
              host_.identity().name, host_.identity().vhost, warning);
  }
}

ConsumerId ConsumerDispatcher::add_link(const Consumer& consumer, Receiver* local,
                                        std::uint16_t global_prefetch) {
  auto link = std::make_unique<ConsumerLink>(consumer);
  queue::ConsumerSpec terms = consumer.terms;
  terms.cookie = link.get();
  terms.prefetch = stricter_prefetch(terms.prefetch, global_prefetch);
  terms.frame_max = host_.header_limit(terms.frame_max);
  const ConsumerId id = add_consumer(consumer, terms);
  link->id = id;
  link->local = local;
  if (const auto vhost = routes_of(loop_).find(host_.identity().vhost))
    set_tracing(*link, vhost->routes->tables().tracing);
  links_.emplace(id, std::move(link));
  queues_of(loop_).mark_dirty(host_);
  return id;
}

void ConsumerDispatcher::cancel(ConsumerId id) {
  loop_.assert_home();
  const ConsumerLink* link = find_link(id);
  if (link == nullptr) return;
  EffectsLease effects(loop_);
  remove_consumer(*link, effects.get());
  forget_link(id);
  host_.execute(*effects);
  queues_of(loop_).mark_dirty(host_);
}

void ConsumerDispatcher::consume_inner(std::shared_ptr<InnerConsumer> consumer) {
  loop_.assert_home();
  constexpr std::uint16_t kPrefetch = 256;
  announce_cancel_to_all();
  std::vector<ConsumerId> others;
  others.reserve(links_.size());
  for (const auto& [id, link] : links_) others.push_back(id);
  Consumer broker;
  broker.terms = {.exclusive = true, .prefetch = kPrefetch};
  add_link(broker, consumer.get(), 0);
  // Cancelling the others first would delete an auto-delete queue.
  for (const ConsumerId other : others) cancel(other);
  inner_ = std::move(consumer);
}

void ConsumerDispatcher::cancel_inner() {
  loop_.assert_home();
  if (!inner_ || links_.empty()) return;
  for (const MessageSeq seq : inner_->unacknowledged()) undeliver(seq);
  cancel(links_.begin()->first);
  inner_.reset();
}

void ConsumerDispatcher::announce_cancel(const ConsumerLink& link, CancelMail::Reason reason) {
  loop_.assert_home();
  loop_.send(link.to.loop, CancelMail{link.to, link.key, reason});
}

void ConsumerDispatcher::announce_cancel_to_all() {
  loop_.assert_home();
  for (const auto& [id, link] : links_) announce_cancel(*link);
}

void ConsumerDispatcher::drop(ConsumerId id) {
  loop_.assert_home();
  if (const ConsumerLink* link = find_link(id)) announce_cancel(*link);
  forget_link(id);
}

void ConsumerDispatcher::pause(ConsumerId id, PauseReason reason) {
  loop_.assert_home();
  ConsumerLink* link = find_link(id);
  if (link == nullptr) return;
  if (link->paused == 0) on_paused(id);
  link->set_paused(link->paused | reason);
}

void ConsumerDispatcher::resume(ConsumerId id, PauseReason reason) {
  loop_.assert_home();
  ConsumerLink* link = find_link(id);
  if (link == nullptr || (link->paused & reason) == 0) return;
  link->set_paused(link->paused & ~unsigned{reason});
  if (reason == kPausedByOutput || reason == kPausedByWindow)
    unsent_bytes_ -= std::exchange(link->unsent_bytes, 0);
  if (link->awaits_answer || (link->paused & kPausedByMemory) != 0)
    queues_of(loop_).mark_dirty(host_);
  if (link->paused == 0) on_resumed(id, reason);
}

void ConsumerDispatcher::return_window(ConsumerId id, std::uint64_t bytes) {
  loop_.assert_home();
  ConsumerLink* link = find_link(id);
  if (link == nullptr) return;
  link->bytes_in_flight -= std::min(bytes, link->bytes_in_flight);
  if (link->bytes_in_flight < kWindowBytes) resume(id, kPausedByWindow);
}

void ConsumerDispatcher::grant_credit(ConsumerId id, const CreditGrant& grant) {
  loop_.assert_home();
  ConsumerLink* link = find_link(id);
  if (link == nullptr) return;
  link->grant = grant;
  set_credit(id, grant.total);
  if (grant.drain || grant.wants_answer || (grant.number == 1 && is_single_active(id).has_value()))
    schedule_answer(*link);
  queues_of(loop_).mark_dirty(host_);
}

void ConsumerDispatcher::schedule_answer(ConsumerLink& link) {
  loop_.assert_home();
  if (!std::exchange(link.awaits_answer, true)) awaiting_answer_.push_back(link.id);
}

void ConsumerDispatcher::send_due_answers() {
  std::erase_if(awaiting_answer_, [this](ConsumerId id) {
    ConsumerLink* link = find_link(id);
    if (link == nullptr) return true;
    const queue::Supply supply = supply_of(id);
    if (link->grant.drain) {
      // A pause for memory ends with settlements, which the client may send only after the drain.
      if (supply.has_more && (link->paused & kPausedByMemory) == 0) return false;
      set_credit(id, 0);
    }
    link->awaits_answer = false;
    loop_.send(link->to.loop, SupplyMail{link->to, link->key, link->grant.number, supply.available,
                                         is_single_active(id)});
    return true;
  });
}

void ConsumerDispatcher::announce_ack_timeout() {
  loop_.assert_home();
  for (const auto& [id, link] : links_) {
    if (link->terms.no_ack) continue;
    loop_.send(link->to.loop,
               AckTimeoutMail{link->to, link->key, host_.identity().name, host_.ack_timeout_ms()});
  }
}

void ConsumerDispatcher::report(QueueState* state) {
  loop_.assert_home();
  for (const auto& [id, link] : links_) state->consumer_connections.push_back(link->to.connection);
  report_details(state);
  report_rule_misses(state);
}

void ConsumerDispatcher::report_rule_misses(QueueState* state) {
  rule_misses_.expire(loop_.now());
  const std::uint64_t unread = state->selection ? state->selection->unread : 0;
  if (std::exchange(reported_unread_, unread) != unread && unread > 0)
    rule_misses_.add("", state->selection->read_problem, loop_.now());
  for (const RuleMisses::Summary& it : rule_misses_.take_news()) {
    log_of(LogArea::kQueue)
        .warn(
            "queue '{}' in vhost '{}' did not deliver to {}, because {}; see `leveretctl "
            "attention`",
            host_.identity().name, host_.identity().vhost,
            it.names.empty() ? "a consumer" : "consumer " + it.names,
            describe_read_problem(it.problem));
  }
  if (state->selection || state->stream) state->rule_misses = rule_misses_;
}

void ConsumerDispatcher::send(queue::Effect& delivery) {
  loop_.assert_home();
  QueueStatistics& statistics = host_.statistics();
  statistics.set_delivered_at(loop_.now());
  ConsumerLink& link = link_of(delivery);
  if (delivery.withheld) [[unlikely]]
    return log_withheld(host_.identity(), link, *delivery.message);
  statistics.count_delivery(delivery.no_ack ? Count::kDeliverNoAck : Count::kDeliver,
                            delivery.redelivered);
  name_responder(host_.identity().name, &delivery.message);
  if (link.local != nullptr) {
    if (link.local->deliver(delivery) == Receiver::Taken::kLast)
      pause_for_socket(link, kPausedByOutput, delivery.message->footprint());
    return;
  }
  send_by_mail(link, delivery, std::move(delivery.message));
}

ConsumerLink* ConsumerDispatcher::find_link(ConsumerId id) const {
  loop_.assert_home();
  const auto at = links_.find(id);
  return at == links_.end() ? nullptr : at->second.get();
}

}  // namespace leveret::server
