#include "server/core/queues/queue_host.h"

#include <algorithm>
#include <utility>

#include "config/model/refusals.h"
#include "queue/store/open_record.h"
#include "server/core/durability/turn_journal.h"
#include "server/core/queues/dead_letters/dead_letter.h"
#include "server/core/queues/delivery/delivery_count.h"
#include "server/core/queues/delivery/queue_dispatcher.h"
#include "server/core/queues/delivery/stop_hold.h"
#include "server/core/queues/delivery/stream_dispatcher.h"
#include "server/core/queues/discards/discard_keeper.h"
#include "server/core/queues/discards/discards.h"
#include "server/core/queues/discards/loss_register.h"
#include "server/core/queues/effects_lease.h"
#include "server/core/queues/home_queues.h"
#include "server/core/queues/managed_queues.h"
#include "server/core/queues/memory/paging.h"
#include "server/core/queues/pending_deletion.h"
#include "server/core/queues/publish/delayed_message.h"
#include "server/core/queues/publish/stored_keys.h"
#include "server/core/queues/queue_names.h"
#include "server/core/queues/stream_host.h"
#include "server/runtime/loop/loop.h"
#include "server/runtime/process/log_area.h"

namespace leveret::server {

QueueHost::QueueHost(Loop& loop, QueueIdentity identity, const config::QueueSettings& settings)
    : loop_(loop),
      identity_(std::move(identity)),
      core_({identity_.durable && identity_.store_id != 0, identity_.auto_delete,
             StreamHost::core_settings(settings), store_of(loop).journal_file(),
             paging_of(loop).page_sizes(), &queues_of(loop).field_reader(),
             &queues_of(loop).budget(), store_of(loop).page_reader()},
            loop.now()),
      statistics_(loop.now()),
      gets_(loop, *this),
      timer_(loop, [this] { on_timer(); }) {
  store_key_ = store_of(loop_).attach(identity_.store_id, *this);
  std::optional<queue::RestoredQueue> restored;
  if (identity_.store_id != 0) {
    restored = journal_of(loop_).commit_point().store().take_restored(identity_.store_id);
    store_of(loop_).count_restored(*restored);
    store_of(loop_).repeat_acks(store_key_, *restored);
  }
  if (restored && settings.type == config::QueueType::kStream) {
    stream_ = std::make_unique<StreamHost>(loop_, *this, settings, &*restored);
    dispatcher_ = std::make_unique<StreamDispatcher>(loop_, *this, *stream_);
  } else {
    dispatcher_ = std::make_unique<QueueDispatcher>(loop_, *this);
    managed_queues->prepare(loop_, *this);
  }
  review_keeping(settings);
  if (restored) restore(std::move(*restored));
  on_lease_changed();
  schedule_timer();
}

void QueueHost::restore(queue::RestoredQueue restored) {
  EffectsLease effects(loop_);
  core_.restore(std::move(restored), effects.get());
  execute(*effects);
  statistics_.set_persistent(counts().ready + counts().dead);
  if (stream_) stream_->start();
}

QueueHost::~QueueHost() {
  gets_.abandon();
  store_of(loop_).detach(store_key_);
}

QueueDispatcher& QueueHost::queue_dispatcher() {
  return static_cast<QueueDispatcher&>(*dispatcher_);
}

queue::QueueCounts QueueHost::counts() const {
  loop_.assert_home();
  return stream_ ? stream_->counts() : core_.counts();
}

QueueState QueueHost::report(bool with_details) {
  loop_.assert_home();
  QueueState state;
  state.depth = counts();
  state.depth.has_cycle = has_cycle_;
  state.read_error = queues_of(loop_).read_errors().first_of(*this);
  // Keys that come and go must not count as messages that are published and dropped.
  if (is_key_queue(identity_.name)) return state;
  report_discards();
  QueueTotals& totals = queues_of(loop_).totals()[static_cast<std::size_t>(settings().type)];
  const queue::Deaths deaths = core_.departures().take_deaths();
  if (!settings().holds_discards) statistics_.count_drops(deaths);
  QueueTotals added{{}, deaths};
  statistics_.report(&state, &added.counts);
  // A message that waits for room is counted when it enters its target.
  if (!is_waiting_queue(identity_.name) && !settings().holds_discards) totals += added;
  state.memory = sizeof(QueueHost) + sizeof(QueueDispatcher) + core_.storage().bytes_in_memory() +
                 core_.storage().unsettled_bytes_in_memory() +
                 core_.storage().offloaded_count() * queue::kUnackedEntryBytes;
  state.selection = core_.selection_counts();
  if (state.selection) state.memory += state.selection->memory;
  if (stream_) {
    state.consumer_capacity = 1;
  } else if (state.depth.consumers > 0) {
    // More consumers would not help a message that waits for its retry, its group or a rule.
    const bool ignores_waits = state.selection && core_.has_ready() &&
                               (core_.consumers().any_ready() || !core_.has_backlog());
    state.consumer_capacity = statistics_.capacity().measure(loop_.now(), ignores_waits);
  }
  // Totals need the segments of a stream, and the report of a queue with groups logs warnings.
  if (!with_details && !stream_ && !state.selection) return state;
  state.balance = core_.departures().balance();
  if (core_.departures().keeps(DiscardReason::kPurged))
    state.keeps_purged = queues_of(loop_).keeper()->drains().can_keep(*this);
  state.could_deliver = core_.consumers().any_ready();
  state.history = statistics_.history();
  dispatcher_->report(&state);
  return state;
}

void QueueHost::report_discards() {
  loop_.assert_home();
  // A kept message was counted when it was first discarded.
  if (is_key_queue(identity_.name) || settings().holds_discards) return;
  for (Discard what : core_.departures().take_discards()) {
    const bool is_deletion = what.reason == DiscardReason::kQueueDeleted;
    // prepare_delete() counts the messages of a stream, of which the core has only the newest.
    if (is_deletion && stream_) continue;
    if (is_deletion && forced_because_ != nullptr) {
      what.because = forced_because_;
      what.can_be_kept = core_.departures().keeps(what.reason);
      what.intended = settings().expected_discards[index_of(what.reason)];
      statistics_.losses().discards.add(what);
      continue;
    }
    if (is_deletion && has_expired_) {
      what.because = "the queue was unused for its expiry time, and was deleted";
    } else if (is_deletion && is_waiting_queue(identity_.name)) {
      what.because = "the full queue that they were waiting for was deleted";
    } else if (is_deletion && settings().delays) {
      what.because = "the exchange was deleted before the delay ended";
    } else if (is_deletion && is_shovel_queue(identity_.name)) {
      what.because = "the queue was deleted before its shovel had forwarded them";
    } else if (is_deletion) {
      what.intended = true;
    }
    if ((is_deletion || what.reason == DiscardReason::kPurged) && identity_.durable &&
        what.because.empty()) {
      log_of(LogArea::kQueue)
          .info("{} messages were {} queue '{}' in vhost '{}'", what.count,
                is_deletion ? "deleted with" : "purged from", identity_.name, identity_.vhost);
    }
    discard(*this, what);
  }
  std::vector<Discard> discards = statistics_.take_unreported_discards();
  for (Discard& what : discards)
    what.intended |= queues_of(loop_).waiting_queues().target_intends(id(), what);
  LossRegister* losses = queues_of(loop_).loss_register();
  if (losses != nullptr && !discards.empty())
    losses->record({identity_.vhost, "queue", identity_.name}, discards);
}

std::uint64_t QueueHost::remove(std::span<const queue::Entry> shown, bool moved,
                                const std::string& user) {
  loop_.assert_home();
  EffectsLease effects(loop_);
  std::uint64_t removed = 0;
  for (const queue::Entry& entry : shown)
    removed += core_.remove(entry, effects.get(), moved) ? 1 : 0;
  if (DiscardKeeper* keeper = queues_of(loop_).keeper()) {
    keeper->drains().execute_for(user, *this, *effects);
  } else {
    execute(*effects);
  }
  queues_of(loop_).mark_dirty(*this);
  return removed;
}

template <typename Command>
bool QueueHost::enqueue(const queue::Message& message, Command command) {
  using Result = queue::PublishResult;
  statistics_.count(Count::kPublish);
  if (settings().delays) return publish_delayed(message);
  if (deletion_) [[unlikely]]
    deletion_->before_publish();
  if (stop_hold_) [[unlikely]]
    stop_hold_->before_publish(message);
  if (QueueWatcher* watcher = queues_of(loop_).watcher()) watcher->offered(*this, message);
  EffectsLease effects(loop_);
  const Result result = command(effects.get());
  execute(*effects);
  // The confirm of a duplicate stands for the original, which may not be durable yet.
  if (result == Result::kDuplicate && core_.stores(message)) {
    store_of(loop_).note_appended();
  }
  return result != Result::kRejected;
}

bool QueueHost::publish(const queue::MessageRef& message) {
  loop_.assert_home();
  return enqueue(*message, [&](queue::Effects* effects) {
    return core_.publish(message, loop_.now(), effects);
  });
}

bool QueueHost::publish_unwritten(const queue::MessageRef& message, bool past_limits) {
  loop_.assert_home();
  return enqueue(*message, [&](queue::Effects* effects) {
    return core_.publish_unwritten(message, loop_.now(), effects, past_limits);
  });
}

void QueueHost::publish_reserved(const queue::MessageRef& message) {
  loop_.assert_home();
  enqueue(*message, [&](queue::Effects* effects) {
    return core_.publish_reserved(message, loop_.now(), effects);
  });
}

// The delayed copy gets its own journal record, because other queues may store the original.
bool QueueHost::publish_delayed(const queue::Message& message) {
  const queue::MessageRef held = hold_back(message, loop_.wall_ms());
  queue::store::OpenRecord record(store_of(loop_), held);
  EffectsLease effects(loop_);
  const auto result = core_.publish(held, loop_.now(), effects.get());
  execute(*effects);
  if (record.close()) store_of(loop_).note_appended();
  return result == queue::PublishResult::kAccepted;
}

bool QueueHost::publish_held_unwritten(const queue::MessageRef& held) {
  loop_.assert_home();
  statistics_.count(Count::kPublish);
  EffectsLease effects(loop_);
  const auto result = core_.publish_unwritten(held, loop_.now(), effects.get());
  execute(*effects);
  return result == queue::PublishResult::kAccepted;
}

bool QueueHost::relay(const protocol::WholePublish& publish) {
  loop_.assert_home();
  const auto* link = static_cast<const ConsumerLink*>(core_.relay_target());
  if (link == nullptr || link->local == nullptr) return false;
  const Receiver::Taken taken = link->local->relay(publish, MessageSeq(core_.last_seq() + 1));
  if (taken == Receiver::Taken::kNo) return false;
  core_.relayed();
  statistics_.set_delivered_at(loop_.now());
  statistics_.count(Count::kPublish);
  statistics_.count(Count::kDeliverNoAck);
  if (taken == Receiver::Taken::kLast) pause(link->id, kPausedByOutput);
  return true;
}

void QueueHost::cancel(ConsumerId id) {
  loop_.assert_home();
  dispatcher_->cancel(id);
  if (stop_hold_) stop_hold_->remove(id);
}

StopHold& QueueHost::stop_hold() {
  loop_.assert_home();
  if (!stop_hold_) stop_hold_ = std::make_unique<StopHold>(loop_, *this);
  return *stop_hold_;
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

std::uint32_t QueueHost::header_limit(std::uint32_t frame_max) const {
  loop_.assert_home();
  return counts_deliveries() ? frame_max - kDeliveryCountBytes : frame_max;
}

void QueueHost::store_answered(queue::Effects& effects) {
  loop_.assert_home();
  execute(effects);
  resume_deliveries();
}

void QueueHost::written(MessageSeq seq) {
  loop_.assert_home();
  core_.written(seq);
  // A needless pump would cost a commit one more loop iteration.
  if (dispatcher_->has_consumers() || is_awaited()) resume_deliveries();
}

void QueueHost::resume_deliveries() {
  loop_.assert_home();
  gets_.serve();
  queues_of(loop_).mark_dirty(*this);
}

bool QueueHost::is_awaited() const {
  loop_.assert_home();
  return stream_ || core_.consumers().any_ready() || !gets_.empty() || is_draining();
}

bool QueueHost::has_only_congested_readers() const {
  loop_.assert_home();
  if (stream_ || !gets_.empty() || is_draining() || !core_.consumers().any_ready()) return false;
  return !core_.consumers().any_ready([](const queue::QueueConsumer& consumer) {
    return !static_cast<const ConsumerLink*>(consumer.cookie)->is_congested();
  });
}

void QueueHost::settle(SettleKind kind, std::span<const MessageSeq> seqs,
                       const queue::Amendment* amendment) {
  loop_.assert_home();
  if (stream_) return dispatcher_->settle(kind, seqs, amendment);
  queue_dispatcher().settle(kind, seqs, amendment);
  if (amendment != nullptr) queues_of(loop_).budget().note_settlements(*this);
}

void QueueHost::unmark_rest() {
  loop_.assert_home();
  EffectsLease effects(loop_);
  if (stream_) stream_->save_positions();
  core_.unmark_rest(effects.get());
  execute(*effects);
}

void QueueHost::purge(const std::function<void(std::uint64_t)>& answer, const std::string& user,
                      bool keep) {
  loop_.assert_home();
  const auto answer_when_durable = [&store = store_of(loop_), key = store_key_,
                                    answer](std::uint64_t count) {
    // If another loop writes a message's record, the message is settled only after that write.
    store.when_settled(key, [&store, answer, count] {
      // A failed write stops the broker. The client gets no answer, as a restart undoes the purge.
      store.when_durable([answer, count](bool durable) {
        if (durable) answer(count);
      });
    });
  };
  if (keep && core_.departures().keeps(DiscardReason::kPurged)) {
    DiscardKeeper& keeper = *queues_of(loop_).keeper();
    if (keeper.drains().start(*this, DiscardReason::kPurged, user, answer_when_durable)) return;
    keeper.count_not_kept(counts().ready);
  }
  EffectsLease effects(loop_);
  const std::uint64_t count = core_.purge(effects.get());
  execute(*effects);
  // An empty queue also waits, because the acks that emptied it may not be durable yet.
  if (identity_.store_id == 0) return answer(count);
  answer_when_durable(count);
}

void QueueHost::review_keeping(const config::QueueSettings& settings) {
  loop_.assert_home();
  core_.departures().set_kept_reasons(is_keeping(loop_) ? kept_reasons(identity_, settings)
                                                        : config::DiscardReasons());
}

void QueueHost::count_drain(int change) {
  loop_.assert_home();
  drains_ += change;
  dispatcher_->on_lease_changed();
  if (!is_draining()) queues_of(loop_).mark_dirty(*this);
}

void QueueHost::touch() {
  loop_.assert_home();
  core_.touch(loop_.now());
  schedule_timer();
}

std::optional<queue::Effect> QueueHost::dead_letter_moved(MessageSeq seq) {
  loop_.assert_home();
  EffectsLease effects(loop_);
  auto settle = core_.departures().dead_letter_moved(seq, loop_.now(), effects.get());
  execute(*effects);
  if (settle && settle->appended) statistics_.count_persistent(-1);
  QueueWatcher* watcher = queues_of(loop_).watcher();
  if (settle && settle->appended && watcher != nullptr) watcher->carries_out(*this, *settle);
  return settle;
}

void QueueHost::dead_letter_failed(MessageSeq seq, bool is_cycle) {
  loop_.assert_home();
  has_cycle_ = is_cycle;
  EffectsLease effects(loop_);
  core_.departures().dead_letter_failed(seq, loop_.now(), effects.get());
  execute(*effects);
}

void QueueHost::postpone_dead_letter(const queue::Effect& dead, std::uint64_t routes) {
  loop_.assert_home();
  if (dead.appended && !dead.kept) statistics_.count_persistent(1);
  EffectsLease effects(loop_);
  core_.departures().postpone_dead_letter(dead, routes, loop_.now(), effects.get());
  execute(*effects);
}

void QueueHost::apply_settings(const config::QueueSettings& settings) {
  loop_.assert_home();
  report_discards();
  const std::int64_t ack_timeout_before = ack_timeout_ms();
  const bool pause_changes = settings.paused != core_.settings().paused;
  EffectsLease effects(loop_);
  if (stream_) stream_->apply_settings(settings);
  review_keeping(settings);
  core_.apply_settings(StreamHost::core_settings(settings), loop_.now(), effects.get());
  execute(*effects);
  // After a pause begins, the gets that wait for the disk are answered, too.
  if (pause_changes) resume_deliveries();
  if (ack_timeout_ms() != ack_timeout_before) dispatcher_->announce_ack_timeout();
}

void QueueHost::on_timer() {
  loop_.assert_home();
  if (queues_of(loop_).is_frozen()) return;
  if (core_.held_deaths().waiting() != nullptr) queues_of(loop_).mark_dirty(*this);
  EffectsLease effects(loop_);
  core_.on_timer(loop_.now(), effects.get());
  execute(*effects);
}

bool QueueHost::pump_core(std::size_t budget) {
  loop_.assert_home();
  EffectsLease effects(loop_);
  // Messages are delivered one at a time. A delivery may fill its consumer's socket buffer or reach
  // the global prefetch limit, and then the next message must go to another consumer.
  for (; budget > 0; --budget) {
    const bool more = core_.pump(loop_.now(), 1, effects.get());
    execute(*effects);
    if (!more) return false;
  }
  return true;
}

void QueueHost::execute(queue::Effects& effects) {
  loop_.assert_home();
  for (queue::Effect& effect : effects) {
    if (QueueWatcher* watcher = queues_of(loop_).watcher()) watcher->carries_out(*this, effect);
    switch (effect.kind) {
      case queue::Effect::Kind::kDeliver:
        // The core of a stream has one consumer, which is the log.
        if (stream_) {
          stream_->append(effect);
        } else {
          queue_dispatcher().deliver(effect);
        }
        break;
      case queue::Effect::Kind::kAppend:
        if (!effect.rewritten) statistics_.count_persistent(1);
        store_of(loop_).append(store_key_, effect);
        break;
      case queue::Effect::Kind::kSettle:
        statistics_.count_persistent(-std::int64_t{effect.count});
        store_of(loop_).settle(store_key_, effect);
        break;
      case queue::Effect::Kind::kMark:
        store_of(loop_).mark(store_key_, effect);
        break;
      case queue::Effect::Kind::kPageOut:
        store_of(loop_).page_out(store_key_, effect.page);
        break;
      case queue::Effect::Kind::kPageIn:
        queues_of(loop_).page_reads().request(*this, effect.page);
        break;
      case queue::Effect::Kind::kPageGone:
        store_of(loop_).page_gone(store_key_);
        break;
      case queue::Effect::Kind::kDeadLetter:
        if (effect.appended && !effect.kept) statistics_.count_persistent(-1);
        queues_of(loop_).dead_letters().add(*this, effect);
        break;
      case queue::Effect::Kind::kDiscard:
        if (effect.appended) statistics_.count_persistent(-1);
        keep_dropped(loop_, *this, effect);
        break;
      case queue::Effect::Kind::kCancelConsumer:
        if (!stream_) dispatcher_->drop(effect.consumer);
        break;
      case queue::Effect::Kind::kUnused:
      case queue::Effect::Kind::kExpired:
        forced_because_ = nullptr;
        has_expired_ = effect.kind == queue::Effect::Kind::kExpired;
        queues_of(loop_).report_idle(identity_, has_expired_);
        break;
    }
  }
  effects.clear();
  if (core_.has_ready() != statistics_.capacity().is_waiting())
    statistics_.capacity().toggle(loop_.now());
  if (reports_change_) [[unlikely]] {
    reports_change_ = false;
    queues_of(loop_).vhost_bytes().note_changed(id());
  }
  schedule_timer();
  if (core_.take_wake_up()) [[unlikely]]
    queues_of(loop_).mark_dirty(*this);
  queues_of(loop_).dead_letters().run();
}

void QueueHost::schedule_timer() {
  const std::optional<MonotonicMs> deadline = core_.next_deadline();
  if (!deadline) return;
  timer_.run_by(*deadline);
  if (core_.held_deaths().waiting() != nullptr) queues_of(loop_).budget().note_held(*this);
}

std::optional<protocol::AmqpError> QueueHost::refuse_delete(bool if_unused, bool if_empty) const {
  loop_.assert_home();
  constexpr auto kCode = protocol::ReplyCode::kPreconditionFailed;
  if (if_unused && dispatcher_->has_consumers()) return identity_.error(kCode, "in use");
  if (if_empty && counts().ready + counts().dead + counts().waiting > 0)
    return identity_.error(kCode, "not empty");
  return std::nullopt;
}

QueueHost::DeleteResult QueueHost::prepare_delete(bool if_unused, bool if_empty,
                                                  const std::string& user) {
  loop_.assert_home();
  if (auto error = refuse_delete(if_unused, if_empty)) return {std::move(error), 0};
  EffectsLease effects(loop_);
  const std::uint64_t ready = counts().ready;
  if (stream_) {
    // The core cancels only its own consumers, and those of a stream are not among them.
    dispatcher_->announce_cancel_to_all();
    stream_->log().destroy();
    discard(*this, {.reason = DiscardReason::kQueueDeleted, .count = ready, .intended = true});
  }
  if (core_.departures().keeps(DiscardReason::kQueueDeleted))
    queues_of(loop_).keeper()->drains().take_rest(*this, user);
  core_.clear_for_deletion(effects.get());
  execute(*effects);
  return {std::nullopt, ready};
}

void QueueHost::force_cancel(ConsumerId id) {
  loop_.assert_home();
  cancel(id);
  if (identity_.auto_delete && !dispatcher_->has_consumers())
    blame_broker("the broker ended the last consumer of this auto-delete queue");
}

void QueueHost::begin_deletion(bool if_empty) {
  loop_.assert_home();
  if (!deletion_) deletion_ = std::make_unique<PendingDeletion>(loop_);
  deletion_->begin_attempt(if_empty);
}

void QueueHost::when_decided(std::function<void()> then) {
  loop_.assert_home();
  deletion_->when_decided(std::move(then));
}

void QueueHost::end_deletion(bool stays) {
  loop_.assert_home();
  if (!deletion_) return;
  const bool was_last_attempt = deletion_->end_attempt();
  if (stays && !was_last_attempt) return;
  const std::unique_ptr<PendingDeletion> decided = std::move(deletion_);
  decided->finish();
}

}  // namespace leveret::server
