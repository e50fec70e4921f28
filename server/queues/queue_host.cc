#include "server/queues/queue_host.h"

#include <algorithm>
#include <spdlog/spdlog.h>
#include <utility>

#include "config/refusals.h"
#include "queue/store/open_record.h"
#include "server/amqp/channel.h"
#include "server/amqp/session.h"
#include "server/broker.h"
#include "server/loop/loop.h"
#include "server/queues/dead_letter.h"
#include "server/queues/delayed_message.h"
#include "server/queues/delivery_count.h"
#include "server/queues/effects_lease.h"
#include "server/vhosts/control.h"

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

void log_withheld(const QueueIdentity& queue, const ConsumerLink& link,
                  const queue::Message& message) {
  spdlog::error(
      "consumer '{}' of queue '{}' in vhost '{}' does not get a message with routing key '{}': its "
      "properties take {} bytes, too many for the frame_max of that connection; it stays in the "
      "queue",
      link.tag, queue.name, queue.vhost, message.routing_key(), message.properties().size());
}

}  // namespace

QueueHost::QueueHost(Loop& loop, QueueIdentity identity, const config::QueueSettings& settings)
    : loop_(loop),
      identity_(std::move(identity)),
      core_({identity_.store_id != 0, identity_.auto_delete, settings, loop.store().journal_file(),
             loop.shared_settings()->memory.pages, loop.thrifty()},
            loop.now()) {
  store_key_ = loop_.store().attach(identity_.store_id, *this);
  if (identity_.store_id != 0) {
    auto restored = loop_.broker().store().take_restored(identity_.store_id);
    loop_.store().count_restored(restored);
    EffectsLease effects(loop_);
    core_.restore(std::move(restored), effects.get());
    execute(*effects);
  }
  reschedule();
}

QueueHost::~QueueHost() {
  for (const Getter& getter : std::exchange(getters_, {})) getter.answer(std::nullopt);
  loop_.store().detach(store_key_);
}

bool QueueHost::publish_unwritten(const queue::MessageRef& message, bool past_limits) {
  loop_.affinity().assert_here();
  if (settings().delays) return publish_delayed(*message);
  if (deletion_) [[unlikely]]
    hold_confirms();
  EffectsLease effects(loop_);
  const auto result = core_.publish_unwritten(message, loop_.now(), effects.get(), past_limits);
  execute(*effects);
  return result != queue::MessageQueue::PublishResult::kRejected;
}

bool QueueHost::publish(const queue::MessageRef& message) {
  loop_.affinity().assert_here();
  if (settings().delays) return publish_delayed(*message);
  if (deletion_) [[unlikely]]
    hold_confirms();
  EffectsLease effects(loop_);
  const auto result = core_.publish(message, loop_.now(), effects.get());
  execute(*effects);
  // What the queue has instead may not be durable yet, and the confirm speaks for that.
  if (result == queue::MessageQueue::PublishResult::kDuplicate && message->persistent() &&
      identity_.store_id != 0) {
    loop_.store().note_appended();
  }
  return result != queue::MessageQueue::PublishResult::kRejected;
}

// Other queues may have the message as it came, so this one is a record of its own.
bool QueueHost::publish_delayed(const queue::Message& message) {
  const queue::MessageRef held = hold_back(message, loop_.wall_ms());
  queue::store::OpenRecord record(loop_.store(), held);
  EffectsLease effects(loop_);
  const auto result = core_.publish(held, loop_.now(), effects.get());
  execute(*effects);
  if (record.close()) loop_.store().note_appended();
  return result == queue::MessageQueue::PublishResult::kAccepted;
}

std::optional<protocol::AmqpError> QueueHost::check_owner(ConnectionId connection) const {
  if (identity_.exclusive_owner == ConnectionId{} || identity_.exclusive_owner == connection) {
    return std::nullopt;
  }
  return config::locked_error(identity_.name, identity_.vhost);
}

protocol::AmqpError QueueHost::in_use_error(const char* what) const {
  return protocol::make_error(
      protocol::ReplyCode::kPreconditionFailed,
      "queue '" + identity_.name + "' in vhost '" + identity_.vhost + "' " + what);
}

QueueHost::ConsumeResult QueueHost::consume(const ConsumeRequest& request) {
  if (auto error = check_owner(request.from.connection)) return {std::move(error), {}, 0};
  if (core_.has_exclusive_consumer() || (request.exclusive && !links_.empty())) {
    return {protocol::make_error(protocol::ReplyCode::kAccessRefused,
                                 "queue '" + identity_.name + "' in vhost '" + identity_.vhost +
                                     "' in exclusive use"),
            {},
            0};
  }
  if (request.exclusive && core_.settings().single_active_consumer) {
    return {protocol::make_error(protocol::ReplyCode::kAccessRefused,
                                 "queue '" + identity_.name + "' in vhost '" + identity_.vhost +
                                     "' in exclusive use"),
            {},
            0};
  }
  auto link = std::make_unique<ConsumerLink>();
  link->to = request.from;
  link->key = request.key;
  link->local = request.local;
  link->tag = request.tag;
  link->no_ack = request.no_ack;
  link->exclusive = request.exclusive;
  link->prefetch = request.prefetch;
  link->priority = request.priority;
  link->wants_cancel_notice = request.wants_cancel_notice;
  link->id = core_.add_consumer({link.get(), request.no_ack, request.exclusive,
                                 stricter(request.prefetch, request.global_prefetch),
                                 request.priority, header_room(request.frame_max)},
                                loop_.now());
  const ConsumerId id = link->id;
  links_.emplace(id, std::move(link));
  loop_.mark_dirty(*this);
  return {std::nullopt, id, ack_timeout_ms()};
}

void QueueHost::cancel(ConsumerId id) {
  const ConsumerLink* link = find_link(id);
  if (link == nullptr) return;
  if ((link->paused & kPausedByMemory) != 0) --starved_;
  const bool in_turn = settings().single_active_consumer && !link->no_ack;
  if (in_turn && link->bytes_under_way > 0) wait_for_returns(link->to.loop);
  EffectsLease effects(loop_);
  core_.remove_consumer(id, loop_.now(), effects.get());
  links_.erase(id);
  execute(*effects);
  loop_.mark_dirty(*this);
}

void QueueHost::consume_inner(std::shared_ptr<InnerConsumer> consumer) {
  constexpr std::uint16_t kPrefetch = 256;
  std::vector<ConsumerId> others;
  for (const auto& [id, other] : links_) {
    cancel_notice(*other);
    others.push_back(id);
  }
  auto link = std::make_unique<ConsumerLink>();
  link->inner = std::move(consumer);
  const ConsumerId id = core_.add_consumer(
      {.cookie = link.get(), .exclusive = true, .prefetch = kPrefetch}, loop_.now());
  link->id = id;
  links_.emplace(id, std::move(link));
  // Only now, or an auto-delete queue would go with the last of them.
  for (const ConsumerId other : others) cancel(other);
  loop_.mark_dirty(*this);
}

void QueueHost::cancel_inner() {
  if (links_.empty()) return;
  const ConsumerLink& link = *links_.begin()->second;
  if (!link.inner) return;
  for (const MessageSeq seq : link.inner->unacknowledged()) core_.undeliver(seq);
  cancel(link.id);
}

// Its loop gives back what has missed the consumer, and answers behind that.
void QueueHost::wait_for_returns(std::uint16_t loop) {
  core_.hold_deliveries(true);
  const auto came = [id = identity_.id, wait = ++waits_for_returns_](Loop& home) {
    if (QueueHost* host = home.find_queue(id)) host->returns_came(wait);
  };
  loop_.send(loop,
             Task([home = identity_.id.loop, came](Loop& there) { there.send(home, Task(came)); }));
  // Its answer may be held up by a full disk, which only consumers can empty.
  loop_.call_at(loop_.now() + kReturnsTimeout, came);
}

void QueueHost::returns_came(std::uint64_t wait) {
  if (wait != waits_for_returns_) return;
  core_.hold_deliveries(false);
  loop_.mark_dirty(*this);
}

std::uint32_t QueueHost::header_room(std::uint32_t frame_max) const {
  return counts_deliveries() ? frame_max - kDeliveryCountBytes : frame_max;
}

void QueueHost::get(Getter getter) {
  if (!getters_.empty() || !try_get(getter)) getters_.push_back(std::move(getter));
}

bool QueueHost::try_get(const Getter& getter) {
  EffectsLease effects(loop_);
  const bool ready = core_.ready_to_get(loop_.now(), effects.get());
  std::optional<queue::MessageQueue::Got> got;
  if (ready) {
    got = core_.get(getter.no_ack, loop_.now(), effects.get(), header_room(getter.frame_max));
  }
  if (got) delivered_at_ = loop_.now();
  if (got && counts_deliveries()) {
    got->message = with_delivery_count(*got->message, got->delivery_count);
  }
  execute(*effects);
  if (ready) getter.answer(std::move(got));
  return ready;
}

void QueueHost::store_answered(Effects& effects) {
  execute(effects);
  while (!getters_.empty()) {
    const Getter first = getters_.front();
    if (!try_get(first)) break;
    getters_.pop_front();
  }
  loop_.mark_dirty(*this);
}

std::uint64_t QueueHost::page_out(std::uint64_t bytes, queue::PageSizes sizes) {
  // What was read for a client must not go back to the disk before that client gets it.
  constexpr MonotonicMs kInUseMs = 1000;
  if (!links_.empty() || !getters_.empty() || loop_.now() - delivered_at_ < kInUseMs) {
    sizes.keep_bytes = std::max<std::uint64_t>(sizes.keep_bytes, 1);
  }
  EffectsLease effects(loop_);
  const std::uint64_t taken = core_.page_out(bytes, sizes, effects.get());
  execute(*effects);
  return taken;
}

void QueueHost::settle(SettleMail::Kind kind, std::span<const MessageSeq> seqs) {
  loop_.affinity().assert_here();
  EffectsLease effects(loop_);
  switch (kind) {
    case SettleMail::Kind::kAck:
      for (MessageSeq seq : seqs) core_.ack(seq, effects.get());
      break;
    case SettleMail::Kind::kReject:
      for (MessageSeq seq : seqs) core_.reject(seq, effects.get());
      break;
    case SettleMail::Kind::kRequeue:
      core_.requeue(seqs, effects.get());
      break;
    case SettleMail::Kind::kUndeliver:
      for (MessageSeq seq : seqs) core_.undeliver(seq);
      break;
  }
  execute(*effects);
  feed_starved();
  if (core_.counts().ready == 0) return;
  // Credit that came back is used before the client's next method is looked at, as in RabbitMQ: a
  // cancel that follows an ack does not keep the next message from being delivered.
  if (kind == SettleMail::Kind::kAck || kind == SettleMail::Kind::kReject) pump(seqs.size());
  loop_.mark_dirty(*this);
}

void QueueHost::unmark_rest() {
  EffectsLease effects(loop_);
  core_.unmark_rest(effects.get());
  execute(*effects);
}

void QueueHost::purge(std::function<void(std::uint64_t)> answer) {
  EffectsLease effects(loop_);
  const std::uint64_t count = core_.purge(effects.get());
  execute(*effects);
  if (identity_.store_id == 0 || count == 0) return answer(count);
  queue::store::QueueStore& store = loop_.store();
  // A message whose record another loop writes is settled behind that.
  store.when_settled(store_key_, [&store, answer = std::move(answer), count] {
    // If it never will be, the broker ends, and nobody is told what a restart would undo.
    store.when_durable([answer, count](bool durable) {
      if (durable) answer(count);
    });
  });
}

void QueueHost::touch() {
  core_.touch(loop_.now());
  reschedule();
}

void QueueHost::pause(ConsumerId id, PauseReason reason) {
  ConsumerLink* link = find_link(id);
  if (link == nullptr) return;
  if (link->paused == 0) core_.pause_consumer(id);
  link->paused |= reason;
}

void QueueHost::resume(ConsumerId id, PauseReason reason) {
  ConsumerLink* link = find_link(id);
  if (link == nullptr || (link->paused & reason) == 0) return;
  link->paused &= static_cast<std::uint8_t>(~reason);
  if (reason == kPausedByMemory) --starved_;
  if (link->paused != 0) return;
  core_.resume_consumer(id);
  if (core_.counts().ready == 0) return;
  // Room under a global prefetch goes to whoever is resumed first, not to whose turn comes first.
  if (reason == kPausedByPrefetch) pump(1);
  loop_.mark_dirty(*this);
}

void QueueHost::set_global_prefetch(ConsumerId id, std::uint16_t count) {
  const ConsumerLink* link = find_link(id);
  if (link == nullptr) return;
  core_.set_prefetch(id, stricter(link->prefetch, count));
  loop_.mark_dirty(*this);
}

void QueueHost::return_window(ConsumerId id, std::uint64_t bytes) {
  ConsumerLink* link = find_link(id);
  if (link == nullptr) return;
  link->bytes_under_way -= std::min(bytes, link->bytes_under_way);
  if (link->bytes_under_way < kWindowBytes) resume(id, kPausedByWindow);
}

std::optional<queue::Effect> QueueHost::dead_letter_moved(MessageSeq seq) {
  EffectsLease effects(loop_);
  auto settle = core_.dead_letter_moved(seq, loop_.now(), effects.get());
  execute(*effects);
  return settle;
}

void QueueHost::dead_letter_failed(MessageSeq seq) {
  EffectsLease effects(loop_);
  core_.dead_letter_failed(seq, loop_.now(), effects.get());
  execute(*effects);
}

void QueueHost::apply_settings(const config::QueueSettings& settings) {
  const std::int64_t ack_timeout_before = ack_timeout_ms();
  EffectsLease effects(loop_);
  core_.apply_settings(settings, loop_.now(), effects.get());
  execute(*effects);
  if (ack_timeout_ms() != ack_timeout_before) tell_ack_timeout();
}

void QueueHost::tell_ack_timeout() {
  for (const auto& [id, link] : links_) {
    if (link->no_ack) continue;
    loop_.send(link->to.loop, Task([to = link->to, key = link->key, ms = ack_timeout_ms(),
                                    queue = identity_.name](Loop& loop) {
                 Session* session = loop.find_session(to.connection);
                 Channel* channel =
                     session == nullptr ? nullptr : session->find_channel(to.channel);
                 if (channel == nullptr || channel->address().generation != to.generation) return;
                 channel->queue_ack_timeout_changed(key, queue, ms);
               }));
  }
}

void QueueHost::on_timer(MonotonicMs at) {
  if (at != timer_at_) return;
  timer_at_ = 0;
  EffectsLease effects(loop_);
  core_.on_timer(loop_.now(), effects.get());
  execute(*effects);
}

bool QueueHost::pump(std::size_t budget) {
  EffectsLease effects(loop_);
  // One by one: a delivery may fill its consumer's socket buffer or its channel's global prefetch,
  // and then the next message is for somebody else.
  for (; budget > 0; --budget) {
    const bool more = core_.pump(loop_.now(), 1, effects.get());
    execute(*effects);
    if (!more) return false;
  }
  return true;
}

void QueueHost::execute(Effects& effects) {
  for (queue::Effect& effect : effects) {
    switch (effect.kind) {
      case queue::Effect::Kind::kDeliver:
        deliver(effect);
        break;
      case queue::Effect::Kind::kAppend:
        loop_.store().append(store_key_, effect);
        break;
      case queue::Effect::Kind::kSettle:
        loop_.store().settle(store_key_, effect);
        break;
      case queue::Effect::Kind::kMark:
        loop_.store().mark(store_key_, effect);
        break;
      case queue::Effect::Kind::kPageOut:
        loop_.store().page_out(store_key_, effect.page);
        break;
      case queue::Effect::Kind::kPageIn:
        loop_.store().page_in(store_key_, effect.page);
        break;
      case queue::Effect::Kind::kPageGone:
        loop_.store().page_gone(store_key_);
        break;
      case queue::Effect::Kind::kDeadLetter:
        loop_.dead_letters().add(*this, effect);
        break;
      case queue::Effect::Kind::kCancelConsumer:
        if (ConsumerLink* link = find_link(effect.consumer)) cancel_notice(*link);
        links_.erase(effect.consumer);
        break;
      case queue::Effect::Kind::kUnused:
      case queue::Effect::Kind::kExpired: {
        const bool expired = effect.kind == queue::Effect::Kind::kExpired;
        const QueueIdentity& who = identity_;
        loop_.send(loop_.broker().loop_count(),
                   Task([vhost = who.vhost, name = who.name, id = who.id, expired](Loop& control) {
                     control.broker().control().delete_idle_queue(vhost, name, id, expired);
                   }));
        break;
      }
    }
  }
  effects.clear();
  reschedule();
  loop_.dead_letters().run();
}

void QueueHost::deliver(queue::Effect& effect) {
  delivered_at_ = loop_.now();
  auto& link = *static_cast<ConsumerLink*>(effect.cookie);
  if (effect.withheld) [[unlikely]]
    return log_withheld(identity_, link, *effect.message);
  if (effect.delivery_count > 0 && counts_deliveries()) {
    effect.message = with_delivery_count(*effect.message, effect.delivery_count);
  }
  if (loop_.holds_deliveries()) [[unlikely]]
    starve(link);
  if (link.local != nullptr) {
    if (!link.local->channel->deliver(*link.local, identity_.id, effect)) {
      pause(link.id, kPausedByOutput);
    }
    return;
  }
  if (link.inner) return link.inner->take(effect);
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

void QueueHost::starve(ConsumerLink& link) {
  if (link.no_ack || (link.paused & kPausedByMemory) != 0) return;
  const std::uint64_t unacked = core_.unacked_bytes(link.id);
  if (unacked < kUnackedAlways) return;
  pause(link.id, kPausedByMemory);
  ++starved_;
  if (std::exchange(link.starved_logged, true)) return;
  spdlog::warn(
      "memory is short, and consumer '{}' of queue '{}' in vhost '{}' has {} MiB unacknowledged: "
      "it "
      "gets no more until it acknowledges; a prefetch count avoids this",
      link.tag, identity_.name, identity_.vhost, unacked >> 20);
}

void QueueHost::feed_starved() {
  if (starved_ == 0) [[likely]]
    return;
  std::vector<ConsumerId> fed;
  for (const auto& [id, link] : links_) {
    if ((link->paused & kPausedByMemory) != 0 &&
        (!loop_.holds_deliveries() || core_.unacked_bytes(id) < kUnackedAlways)) {
      fed.push_back(id);
    }
  }
  for (ConsumerId id : fed) resume(id, kPausedByMemory);
}

void QueueHost::cancel_notice(ConsumerLink& link) {
  loop_.send(link.to.loop, Task([to = link.to, key = link.key](Loop& loop) {
               if (Session* session = loop.find_session(to.connection)) {
                 session->on_consumer_cancelled(to, key);
               }
             }));
}

void QueueHost::reschedule() {
  const std::optional<MonotonicMs> deadline = core_.next_deadline();
  if (!deadline || (timer_at_ != 0 && timer_at_ <= *deadline)) return;
  timer_at_ = *deadline;
  loop_.schedule(identity_.id, *deadline);
}

ConsumerLink* QueueHost::find_link(ConsumerId id) {
  const auto at = links_.find(id);
  return at == links_.end() ? nullptr : at->second.get();
}

}  // namespace leveret::server
