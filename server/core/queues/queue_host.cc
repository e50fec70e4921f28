#include "server/core/queues/queue_host.h"

#include <algorithm>
#include <utility>

#include "config/model/refusals.h"
#include "protocol/properties.h"
#include "queue/store/open_record.h"
#include "server/core/durability/turn_journal.h"
#include "server/core/queues/dead_letter.h"
#include "server/core/queues/delayed_message.h"
#include "server/core/queues/delivery_count.h"
#include "server/core/queues/effects_lease.h"
#include "server/core/queues/home_queues.h"
#include "server/core/queues/paging.h"
#include "server/core/queues/stream_host.h"
#include "server/runtime/loop/loop.h"

namespace leveret::server {
QueueHost::QueueHost(Loop& loop, QueueIdentity identity, const config::QueueSettings& settings)
    : loop_(loop),
      identity_(std::move(identity)),
      core_(
          {identity_.store_id != 0, identity_.auto_delete, StreamHost::core_settings(settings),
           store_of(loop).journal_file(), paging_of(loop).page_sizes(), paging_of(loop).thrifty()},
          loop.now()),
      created_at_(loop.now()) {
  store_key_ = store_of(loop_).attach(identity_.store_id, *this);
  if (identity_.store_id != 0) {
    auto restored = journal_of(loop_).commit_point().store().take_restored(identity_.store_id);
    store_of(loop_).count_restored(restored);
    if (settings.type == config::QueueType::kStream)
      stream_ = std::make_unique<StreamHost>(loop_, *this, settings, &restored);
    EffectsLease effects(loop_);
    core_.restore(std::move(restored), effects.get());
    execute(*effects);
    persistent_ = static_cast<std::int64_t>(counts().ready + counts().dead);
    if (stream_) stream_->start();
  }
  follow_lease();
  reschedule();
}

QueueHost::~QueueHost() {
  for (const Getter& getter : std::exchange(getters_, {})) getter.answer(std::nullopt);
  store_of(loop_).detach(store_key_);
  loop_.cancel_timer(timer_);
}

queue::QueueCounts QueueHost::counts() const {
  loop_.assert_home();
  return stream_ ? stream_->counts() : core_.counts();
}

QueueState QueueHost::report() {
  loop_.assert_home();
  QueueTotals& totals = queues_of(loop_).totals()[static_cast<std::size_t>(settings().type)];
  totals += {unreported_, core_.take_deaths()};
  reported_ += std::exchange(unreported_, {});

  QueueState state;
  state.depth = counts();
  state.counts = reported_;
  state.counts[Count::kReady] = state.depth.ready;
  state.counts[Count::kUnacked] = state.depth.unacked;
  state.persistent =
      static_cast<std::uint64_t>(std::clamp<std::int64_t>(persistent_, 0, kDepth.of(state.counts)));
  state.memory = sizeof *this + core_.bytes_in_memory() + state.depth.unacked_bytes;
  state.created_at = created_at_;
  state.delivered_at = delivered_at_;
  state.could_deliver = core_.consumers().any_ready();
  for (const auto& [id, link] : links_) state.consumer_connections.push_back(link->to.connection);
  if (stream_) {
    stream_->report(&state);
    return state;
  }
  if (const queue::Entry* first = core_.front()) {
    protocol::BasicProperties properties;
    protocol::parse_properties(first->message->properties(), &properties);
    state.head_is_dead_letter = properties.headers && properties.headers->find("x-death");
    state.head_timestamp = properties.timestamp;
    state.head_age_ms = loop_.now() - first->published_at;
  }
  if (!links_.empty()) {
    const Link& oldest = *find_link(core_.consumers().all().front()->id);
    if (oldest.terms.exclusive) state.exclusive_tag = oldest.tag;
    if (settings().single_active_consumer) state.active_tag = oldest.tag;
    for (const auto& one : core_.consumers().all()) {
      state.unacked_by_consumer.emplace_back(one->id, one->unacked);
    }
  }
  return state;
}

std::uint64_t QueueHost::remove(std::span<const queue::Entry> shown) {
  loop_.assert_home();
  EffectsLease effects(loop_);
  std::uint64_t removed = 0;
  for (const queue::Entry& entry : shown) removed += core_.remove(entry, effects.get()) ? 1 : 0;
  execute(*effects);
  queues_of(loop_).mark_dirty(*this);
  return removed;
}

template <typename Command>
bool QueueHost::enqueue(const queue::Message& message, Command command) {
  using Result = queue::MessageQueue::PublishResult;
  ++unreported_[Count::kPublish];
  if (settings().delays) return publish_delayed(message);
  if (deletion_) [[unlikely]]
    hold_confirms();
  if (QueueWatcher* watcher = queues_of(loop_).watcher()) watcher->offered(*this, message);
  EffectsLease effects(loop_);
  const Result result = command(effects.get());
  execute(*effects);
  // What the queue has instead may not be durable yet, and the confirm speaks for that.
  if (result == Result::kDuplicate && core_.stores(message)) {
    store_of(loop_).note_appended();
  }
  return result != Result::kRejected;
}

bool QueueHost::publish(const queue::MessageRef& message) {
  loop_.assert_home();
  return enqueue(*message,
                 [&](Effects* effects) { return core_.publish(message, loop_.now(), effects); });
}

bool QueueHost::publish_unwritten(const queue::MessageRef& message, bool past_limits) {
  loop_.assert_home();
  return enqueue(*message, [&](Effects* effects) {
    return core_.publish_unwritten(message, loop_.now(), effects, past_limits);
  });
}

// Other queues may have the message as it came, so this one is a record of its own.
bool QueueHost::publish_delayed(const queue::Message& message) {
  const queue::MessageRef held = hold_back(message, loop_.wall_ms());
  queue::store::OpenRecord record(store_of(loop_), held);
  EffectsLease effects(loop_);
  const auto result = core_.publish(held, loop_.now(), effects.get());
  execute(*effects);
  if (record.close()) store_of(loop_).note_appended();
  return result == queue::MessageQueue::PublishResult::kAccepted;
}

std::optional<protocol::AmqpError> QueueHost::check_owner(ConnectionId connection) const {
  loop_.assert_home();
  if (identity_.exclusive_owner == ConnectionId{} || identity_.exclusive_owner == connection) {
    return std::nullopt;
  }
  return config::locked_error(identity_.name, identity_.vhost);
}

std::optional<protocol::AmqpError> QueueHost::check_taker(ConnectionId connection,
                                                          std::string_view method) const {
  loop_.assert_home();
  if (stream_) return config::not_for_streams({identity_.vhost, identity_.name}, method);
  return check_owner(connection);
}

protocol::AmqpError QueueHost::in_use_error(const char* what) const {
  return protocol::make_error(
      protocol::ReplyCode::kPreconditionFailed,
      "queue '" + identity_.name + "' in vhost '" + identity_.vhost + "' " + what);
}

std::uint32_t QueueHost::header_room(std::uint32_t frame_max) const {
  return counts_deliveries() ? frame_max - kDeliveryCountBytes : frame_max;
}

void QueueHost::get(Getter getter) {
  loop_.assert_home();
  if (!getters_.empty() || !try_get(getter)) getters_.push_back(std::move(getter));
}

bool QueueHost::try_get(const Getter& getter) {
  if (queues_of(loop_).lease_expired()) return false;
  EffectsLease effects(loop_);
  const bool ready = core_.ready_to_get(loop_.now(), effects.get());
  std::optional<queue::MessageQueue::Got> got;
  if (ready) {
    got = core_.get(getter.no_ack, loop_.now(), effects.get(), header_room(getter.frame_max));
  }
  if (got) delivered_at_ = loop_.now();
  if (got)
    unreported_.add_delivery(getter.no_ack ? Count::kGetNoAck : Count::kGet, got->redelivered);
  if (ready && !got) ++unreported_[Count::kGetEmpty];
  if (got && counts_deliveries()) {
    got->message = with_delivery_count(*got->message, got->delivery_count);
  }
  execute(*effects);
  if (ready) getter.answer(std::move(got));
  return ready;
}

void QueueHost::store_answered(Effects& effects) {
  loop_.assert_home();
  execute(effects);
  serve_getters();
}

void QueueHost::serve_getters() {
  loop_.assert_home();
  while (!getters_.empty()) {
    const Getter first = getters_.front();
    if (!try_get(first)) break;
    getters_.pop_front();
  }
  queues_of(loop_).mark_dirty(*this);
}

std::uint64_t QueueHost::page_out(std::uint64_t bytes, queue::PageSizes sizes) {
  loop_.assert_home();
  // What was read for a client must not go back to the disk before that client gets it.
  constexpr MonotonicMs kInUseMs = 1000;
  if (stream_ || !links_.empty() || !getters_.empty() || loop_.now() - delivered_at_ < kInUseMs) {
    sizes.keep_bytes = std::max<std::uint64_t>(sizes.keep_bytes, 1);
  }
  EffectsLease effects(loop_);
  const std::uint64_t taken = core_.page_out(bytes, sizes, effects.get());
  execute(*effects);
  return taken;
}

void QueueHost::settle(SettleMail::Kind kind, std::span<const MessageSeq> seqs) {
  loop_.assert_home();
  if (stream_) {
    const bool done = kind == SettleMail::Kind::kAck || kind == SettleMail::Kind::kReject;
    if (kind == SettleMail::Kind::kAck) unreported_[Count::kAck] += seqs.size();
    queue::stream::Readers& readers = stream_->readers();
    for (const MessageSeq seq : seqs) {
      // As in RabbitMQ 4, a nack only returns credit. But a stored position must not move past a
      // message that the client has given back.
      readers.settle(seq, done || (kind == SettleMail::Kind::kNack && !readers.resumes(seq)));
    }
    return;
  }
  EffectsLease effects(loop_);
  switch (kind) {
    case SettleMail::Kind::kAck:
      unreported_[Count::kAck] += seqs.size();
      for (MessageSeq seq : seqs) core_.ack(seq, effects.get());
      break;
    case SettleMail::Kind::kReject:
      for (MessageSeq seq : seqs) core_.reject(seq, effects.get());
      break;
    case SettleMail::Kind::kNack:
    case SettleMail::Kind::kRequeue:
      core_.requeue(seqs, effects.get());
      break;
    case SettleMail::Kind::kRelease:
      core_.release(seqs, effects.get());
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
  queues_of(loop_).mark_dirty(*this);
}

void QueueHost::unmark_rest() {
  loop_.assert_home();
  EffectsLease effects(loop_);
  if (stream_) stream_->save_positions();
  core_.unmark_rest(effects.get());
  execute(*effects);
}

void QueueHost::purge(std::function<void(std::uint64_t)> answer) {
  loop_.assert_home();
  EffectsLease effects(loop_);
  const std::uint64_t count = core_.purge(effects.get());
  execute(*effects);
  // An empty queue waits as well, because what has emptied it may not be durable yet.
  if (identity_.store_id == 0) return answer(count);
  queue::store::QueueStore& store = store_of(loop_);
  // A message whose record another loop writes is settled behind that.
  store.when_settled(store_key_, [&store, answer = std::move(answer), count] {
    // If it never will be, the broker ends, and nobody is told what a restart would undo.
    store.when_durable([answer, count](bool durable) {
      if (durable) answer(count);
    });
  });
}

void QueueHost::touch() {
  loop_.assert_home();
  core_.touch(loop_.now());
  reschedule();
}

std::optional<queue::Effect> QueueHost::dead_letter_moved(MessageSeq seq) {
  loop_.assert_home();
  EffectsLease effects(loop_);
  auto settle = core_.dead_letter_moved(seq, loop_.now(), effects.get());
  execute(*effects);
  if (settle && settle->appended) --persistent_;
  QueueWatcher* watcher = queues_of(loop_).watcher();
  if (settle && settle->appended && watcher != nullptr) watcher->carries_out(*this, *settle);
  return settle;
}

void QueueHost::dead_letter_failed(MessageSeq seq) {
  loop_.assert_home();
  EffectsLease effects(loop_);
  core_.dead_letter_failed(seq, loop_.now(), effects.get());
  execute(*effects);
}

void QueueHost::postpone_dead_letter(const queue::Effect& dead, std::uint64_t routes) {
  loop_.assert_home();
  if (dead.appended && !dead.kept) ++persistent_;
  EffectsLease effects(loop_);
  core_.postpone_dead_letter(dead, routes, loop_.now(), effects.get());
  execute(*effects);
}

void QueueHost::apply_settings(const config::QueueSettings& settings) {
  loop_.assert_home();
  const std::int64_t ack_timeout_before = ack_timeout_ms();
  EffectsLease effects(loop_);
  if (stream_) stream_->apply_settings(settings);
  core_.apply_settings(StreamHost::core_settings(settings), loop_.now(), effects.get());
  execute(*effects);
  if (ack_timeout_ms() != ack_timeout_before) tell_ack_timeout();
}

void QueueHost::on_timer() {
  timer_ = {};
  EffectsLease effects(loop_);
  core_.on_timer(loop_.now(), effects.get());
  execute(*effects);
}

bool QueueHost::pump(std::size_t budget) {
  loop_.assert_home();
  const bool readers_go_on = stream_ && feed_readers(budget);
  EffectsLease effects(loop_);
  // One by one: a delivery may fill its consumer's socket buffer or its channel's global prefetch,
  // and then the next message is for somebody else.
  for (; budget > 0; --budget) {
    const bool more = core_.pump(loop_.now(), 1, effects.get());
    execute(*effects);
    if (!more) return readers_go_on;
  }
  return true;
}

void QueueHost::execute(Effects& effects) {
  for (queue::Effect& effect : effects) {
    if (QueueWatcher* watcher = queues_of(loop_).watcher()) watcher->carries_out(*this, effect);
    switch (effect.kind) {
      case queue::Effect::Kind::kDeliver:
        stream_ ? stream_->take(effect) : deliver(effect);
        break;
      case queue::Effect::Kind::kAppend:
        if (!effect.rewritten) ++persistent_;
        store_of(loop_).append(store_key_, effect);
        break;
      case queue::Effect::Kind::kSettle:
        persistent_ -= effect.count;
        store_of(loop_).settle(store_key_, effect);
        break;
      case queue::Effect::Kind::kMark:
        store_of(loop_).mark(store_key_, effect);
        break;
      case queue::Effect::Kind::kPageOut:
        store_of(loop_).page_out(store_key_, effect.page);
        break;
      case queue::Effect::Kind::kPageIn:
        store_of(loop_).page_in(store_key_, effect.page);
        break;
      case queue::Effect::Kind::kPageGone:
        store_of(loop_).page_gone(store_key_);
        break;
      case queue::Effect::Kind::kDeadLetter:
        if (effect.appended && !effect.kept) --persistent_;
        queues_of(loop_).dead_letters().add(*this, effect);
        break;
      case queue::Effect::Kind::kCancelConsumer:
        if (stream_) break;
        if (Link* link = find_link(effect.consumer)) cancel_notice(*link);
        links_.erase(effect.consumer);
        break;
      case queue::Effect::Kind::kUnused:
      case queue::Effect::Kind::kExpired:
        queues_of(loop_).report_idle(identity_, effect.kind == queue::Effect::Kind::kExpired);
        break;
    }
  }
  effects.clear();
  reschedule();
  queues_of(loop_).dead_letters().run();
}

void QueueHost::reschedule() {
  const std::optional<MonotonicMs> deadline = core_.next_deadline();
  if (!deadline || (timer_ && timer_.at <= *deadline)) return;
  loop_.cancel_timer(timer_);
  timer_ = loop_.start_timer(*deadline, [this](Loop&) { on_timer(); });
}

}  // namespace leveret::server
