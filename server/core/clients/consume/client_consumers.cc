#include "server/core/clients/consume/client_consumers.h"

#include <algorithm>
#include <map>
#include <string>
#include <utility>

#include "config/model/arguments.h"
#include "config/model/refusals.h"
#include "server/core/clients/questions.h"
#include "server/core/control/loading/non_durable.h"
#include "server/core/queues/dead_letters/dead_letter.h"
#include "server/core/queues/delivery/stop_hold.h"
#include "server/core/queues/inspection/tracing.h"
#include "server/core/queues/memory/paging.h"
#include "server/runtime/process/log_area.h"

namespace leveret::server {
namespace {

// See ObjectAccount. The channel and the queue each have a copy.
std::uint64_t consumer_extra_bytes(const ClientConsumer& consumer) {
  return 2 * (consumer.tag.size() + consumer.arguments.size());
}

void report_first_consumer(Loop& home, const QueueHost& host) {
  const QueueIdentity& queue = host.identity();
  if (!queue.auto_delete || queue.durable || queue.store_id == 0 || host.counts().consumers != 1)
    return;
  send_to_control(home, [queue](Control& control) {
    note_queue_used(control, queue.vhost, queue.name, queue.id);
  });
}

}  // namespace

ClientConsumers* find_consumers(const Loop& loop, const ChannelAddress& channel) {
  Connection* connection = connections_of(loop).find(channel.connection);
  return connection == nullptr ? nullptr : connection->consumers_of(channel);
}

void ClientConsumers::report(ChannelState* state) const {
  state->number = channel_.value;
  state->generation = generation_;
  state->counts = counts_;
  state->counts[Count::kUnacked] = unacked_.size();
  state->by_queue = by_queue_.report();
  state->consumers = states();
  for (const Deferred& pending : deferred_) state->acks_uncommitted += pending.entries.size();
  if (const auto oldest = unacked_.find_oldest([](const Entry&) { return true; })) {
    state->oldest_unacked_ms =
        static_cast<std::uint32_t>(connection_.loop().now()) - oldest->delivered_at;
  }
}

// Consumers.

ErrorResult ClientConsumers::check_room() const {
  const std::uint32_t limit = connection_.settings().limits.consumers_per_channel;
  if (limit == 0 || by_key_.size() < limit) return std::nullopt;
  return protocol::make_error(protocol::ReplyCode::kNotAllowed,
                              fmt::format("reached maximum ({}) of consumers per channel", limit));
}

void ClientConsumers::start(const ReadableQueue& queue, std::unique_ptr<ClientConsumer> consumer,
                            Callback<ErrorResult> then, std::uint16_t global_prefetch) {
  if (auto error = check_room(); error && consumer->is_limited) return then(error);
  // Only the queue knows its type, and refuses what does not go with that.
  config::ConsumerArguments arguments;
  if (auto error = config::parse_consumer_arguments(
          {connection_.client().vhost_name(), queue.name()},
          protocol::FieldTable(consumer->arguments), &arguments, config::QueueType::kStream)) {
    return then(error);
  }
  if (auto refusal =
          connection_.client().objects().add(Held::kConsumers, consumer_extra_bytes(*consumer)))
    return then(refusal);
  ClientConsumer& added = *consumer;
  added.to = address();
  added.key = ++last_key_;
  added.queue = queue.id();
  added.queue_name = queue.name();
  added.terms.priority = arguments.priority;
  added.is_link = connection_.client().is_link();
  added.takes_trailers = connection_.client().takes_trailers();
  added.congestion = connection_.client().congestion();
  added.own_ack_timeout_ms = arguments.timeout_ms;
  TracedClient traced = connection_.client().traced_as(channel_.value);
  traced.connection.shrink_to_fit();
  added.client = std::make_shared<TracedClient>(std::move(traced));
  if (!by_key_.empty()) by_tag_.emplace(added.tag, &added);
  by_queue_.add_consumer(added.queue, added.queue_name);
  by_key_.emplace(added.key, std::move(consumer));
  attach(queue, added, global_prefetch, std::move(then));
}

void ClientConsumers::attach(const ReadableQueue& queue, ClientConsumer& consumer,
                             std::uint16_t global_prefetch, Callback<ErrorResult> then) {
  // Empty: the queue was about to be deleted, and may still be there.
  using Result = std::optional<ConsumeResult>;
  const bool is_local = queue.id().loop == connection_.loop().index() && !consumer.only_takes_mail;
  consumer.stop_terms = connection_.stop_terms();
  const auto question =
      [stop = consumer.stop_terms, wanted = static_cast<const Consumer&>(consumer),
       receiver = is_local ? &consumer : nullptr, global_prefetch,
       home = &connection_.loop().loops().at(queue.id().loop),
       no_queue = config::no_queue_error(queue.name(), connection_.client().vhost_name())](
          QueueHost* host, const auto& reply) {
        if (host == nullptr) return reply(ConsumeResult{no_queue, {}, 0});
        if (host->is_leaving()) return host->when_decided([reply] { reply(std::nullopt); });
        ConsumeResult started = host->consume(wanted, receiver, global_prefetch);
        started.is_auto_delete = host->identity().auto_delete;
        started.is_exclusive = host->identity().exclusive_owner != ConnectionId();
        if (stop && !started.error) host->stop_hold().add(started.id, *stop);
        report_first_consumer(*home, *host);
        reply(started);
      };
  // The consumer still exists here, because its queue can cancel it only after this answer.
  const auto answered = [this, queue, &consumer, global_prefetch,
                         then = std::move(then)](const Result& result) {
    if (!result) return attach(queue, consumer, global_prefetch, then);
    if (result->error) {
      remove(consumer.key);
      return then(result->error);
    }
    consumer.id = result->id;
    consumer.has_auto_delete_queue = result->is_auto_delete;
    consumer.has_exclusive_queue = result->is_exclusive;
    emit(LifecycleEvent::Kind::kConsumerCreated, consumer);
    set_ack_timeout(consumer.key, result->ack_timeout_ms);
    then(std::nullopt);
    if (connection_.client().rights()->version() != queue.rights_version_)
      connection_.access_monitor().review_consumers();
  };
  const auto orphaned = [id = queue.id()](Loop& loop, const Result& result) {
    if (!result || result->error) return;
    tell_queue(loop, id, [orphan = result->id](QueueHost& host) { host.cancel(orphan); });
  };
  ask_queue<Result>(connection_, queue.id(), question, answered, orphaned);
}

void ClientConsumers::cancel(const ClientConsumer& consumer, std::function<void()> then) {
  if (consumer.has_auto_delete_queue)
    connection_.note_left_auto_delete(consumer.queue.loop, consumer.queue_name);
  const auto question = [id = consumer.id](QueueHost* host, const auto& reply) {
    if (host != nullptr) host->cancel(id);
    reply({});
  };
  ask_queue<Done>(connection_, consumer.queue, question,
                  [this, key = consumer.key, then = std::move(then)](Done) {
                    remove(key);
                    connection_.await_auto_deletes(then);
                  });
}

void ClientConsumers::cancel_now(const ClientConsumer& consumer) {
  if (consumer.has_auto_delete_queue)
    connection_.note_left_auto_delete(consumer.queue.loop, consumer.queue_name);
  tell_queue(connection_.loop(), consumer.queue,
             [id = consumer.id, is_forced = connection_.is_forced_out()](QueueHost& host) {
               is_forced ? host.force_cancel(id) : host.cancel(id);
             });
  remove(consumer.key);
}

void ClientConsumers::cancel_all(Connection::LoopSet* loops) {
  while (!by_key_.empty()) {
    const ClientConsumer& consumer = *by_key_.begin()->second;
    if (consumer.queue.loop != connection_.loop().index()) loops->insert(consumer.queue.loop);
    cancel_now(consumer);
  }
}

void ClientConsumers::remove(ConsumerKey key) {
  const ClientConsumer* gone = find(key);
  if (gone == nullptr) return;
  if (gone->id != ConsumerId()) emit(LifecycleEvent::Kind::kConsumerDeleted, *gone);
  // Otherwise its deliveries keep their timeout, until check_timeouts() finds none.
  if (holds_nothing()) watch(key, gone->queue, {});
  connection_.client().objects().remove(Held::kConsumers, consumer_extra_bytes(*gone));
  by_tag_.erase(gone->tag);
  by_queue_.remove_consumer(gone->queue);
  by_key_.erase(key);
}

void ClientConsumers::emit(LifecycleEvent::Kind kind, const ClientConsumer& consumer) const {
  connection_.emit(kind, [&](protocol::FieldTableBuilder& fields) {
    fields.int32("channel", channel_.value);
    consumer.add_event_fields(fields);
  });
}

void ClientConsumers::set_paused(const ClientConsumer& consumer, bool paused) const {
  tell_queue(connection_.loop(), consumer.queue, [paused, id = consumer.id](QueueHost& host) {
    paused ? host.pause(id, kPausedByPrefetch) : host.resume(id, kPausedByPrefetch);
  });
}

void ClientConsumers::set_stop_terms(ClientConsumer& consumer,
                                     const std::shared_ptr<const StopTerms>& terms) const {
  if (consumer.id == ConsumerId() || consumer.stop_terms == terms) return;
  consumer.stop_terms = terms;
  tell_queue(connection_.loop(), consumer.queue, [terms, id = consumer.id](QueueHost& host) {
    terms ? host.stop_hold().add(id, *terms) : host.stop_hold().remove(id);
  });
}

void ClientConsumers::grant_credit(const ClientConsumer& consumer, const CreditGrant& grant) const {
  connection_.loop().tell(consumer.queue.loop, GrantMail{consumer.queue, consumer.id, grant});
}

ClientConsumer* ClientConsumers::find(std::string_view tag) const {
  if (by_key_.empty()) return nullptr;
  if (ClientConsumer* first = by_key_.begin()->second.get(); first->tag == tag) return first;
  const auto at = by_tag_.find(tag);
  return at == by_tag_.end() ? nullptr : at->second;
}

std::vector<ConsumerState> ClientConsumers::states() const {
  std::vector<ConsumerState> found;
  found.reserve(by_key_.size());
  for (const auto& [key, consumer] : by_key_) found.push_back(*consumer);
  return found;
}

// Deliveries.

bool ClientConsumers::selects(const config::rule::Expression& selector,
                              const queue::Message& message) const {
  HomeQueues& queues = queues_of(connection_.loop());
  config::rule::FieldSource& fields = queues.field_reader().open(message);
  const bool holds = config::rule::holds(selector, fields);
  queues.note_filter_work(fields.budget().spent());
  // The exchange may read larger bodies, and an unwanted message is better than a lost one.
  return holds || queues.field_reader().has_refused_large_body();
}

void ClientConsumers::pass_on(const ClientConsumer& consumer, MessageSeq seq, std::uint32_t returns,
                              bool may_drop) const {
  constexpr std::uint32_t kOffersMax = 10;
  constexpr MonotonicMs kPauseMs = 100;
  const auto give_back = [id = consumer.id, queue = consumer.queue, seq, returns,
                          may_drop](Loop& home) {
    QueueHost* host = queues_of(home).find(queue);
    if (host == nullptr) return;
    if (may_drop && (host->counts().consumers < 2 || returns >= kOffersMax))
      return host->settle(Kind::kUndeliverable, {&seq, 1});
    // The consumer pauses, so that it is not chosen again.
    host->pause(id, kPausedByOutput);
    host->settle(may_drop ? Kind::kRequeueFailed : Kind::kNeverSent, {&seq, 1});
    home.call_at(home.now() + kPauseMs, [id, queue](Loop& same) {
      if (QueueHost* still = queues_of(same).find(queue)) still->resume(id, kPausedByOutput);
    });
  };
  connection_.loop().send(consumer.queue.loop, Task(give_back));
}

std::shared_ptr<const StopTerms> ClientConsumers::stop_terms_for_get(
    const ReadableQueue& queue) const {
  auto terms = connection_.stop_terms();
  // A get that waits stops the whole connection. A client in the middle of its work may need the
  // message to finish, and the messages of its other queues may not be able to wait.
  const auto has_other_work = [&queue](const ListedChannel& listed) {
    const auto& channel = static_cast<const ClientConsumers&>(listed);
    return !channel.is_quiet() || channel.got_transient_from_.value_or(queue.id()) != queue.id();
  };
  if (!terms || std::ranges::any_of(connection_.channel_list(), has_other_work) ||
      std::ranges::count(connection_.recent_requests().all(), queue.name(),
                         &RecentRequests::Request::reply_to) > 0)
    return nullptr;
  return terms;
}

void ClientConsumers::get(const ReadableQueue& queue, const GetTerms& terms,
                          Callback<GetResult> then) {
  // An answer that waited for memory would keep the acknowledgements behind it from being read.
  const MemoryMeter& meter = paging_of(connection_.loop()).meter();
  if (!terms.no_ack && meter.is_tight() &&
      !meter.has_room(MemoryUse::kHolding, terms.held * queue::kUnackedEntryBytes)) {
    return then({config::precondition_error(
        fmt::format("memory is full, and this channel has {} unacked messages of basic.get; "
                    "acknowledge them sooner",
                    terms.held))});
  }
  struct Answer : GetResult {
    std::uint64_t store_key = 0;
    std::int64_t ack_timeout_ms = 0;
    bool waits_for_stop = false;
  };
  const ClientContext& client = connection_.client();
  auto question = [no_queue = config::no_queue_error(queue.name(), client.vhost_name()), terms,
                   stop = stop_terms_for_get(queue),
                   id = connection_.id()](QueueHost* host, const auto& reply) {
    if (host == nullptr) return reply({{no_queue}});
    if (auto refusal = host->check_taker(id, "basic.get")) return reply({{std::move(refusal)}});
    host->touch();
    if (stop && host->stop_hold().withholds_get(*stop)) return reply({{}, 0, 0, true});
    host->get({terms.no_ack, terms.frame_max,
               [reply, terms, key = host->store_key(), timeout_ms = host->ack_timeout_ms()](
                   std::optional<queue::Got> got, const auto* error) {
                 if (error != nullptr) return reply({{*error}});
                 if (got && got->withheld)
                   return reply({{header_too_large_error(*got->message, terms.frame_max)}});
                 reply({{std::nullopt, std::move(got)}, key, timeout_ms});
               }});
  };
  auto answered = [this, &connection = connection_, &client, queue, terms,
                   then = std::move(then)](const Answer& answer) {
    // The answer "empty" would be wrong, so the client waits for the close.
    if (answer.waits_for_stop) {
      constexpr MonotonicMs kAgainMs = 10;
      return connection.pause_for(kAgainMs, [this, &connection, queue, terms, then] {
        if (connection.is_open()) get(queue, terms, then);
      });
    }
    by_queue_.introduce(queue.id(), queue.name());
    if (!answer.error && !answer.got) count(queue.id(), Count::kGetEmpty, /*redelivered=*/false);
    if (!answer.got) return then(answer);
    const queue::Got& got = *answer.got;
    Loop& loop = connection_.loop();
    if (client.vhost()->routes->tables().tracing) {
      trace_delivery(loop, client.vhost_name(), client.traced_as(channel_.value), got.message,
                     queue.name(), got.redelivered);
    }
    if (!got.appended) got_transient_from_ = queue.id();
    count(queue.id(), terms.no_ack ? Count::kGetNoAck : Count::kGet, got.redelivered);
    if (terms.no_ack) return then({std::nullopt, got, next_tag()});
    watch(0, queue.id(), {answer.ack_timeout_ms, "", queue.name()});
    const bool elsewhere = got.appended && queue.id().loop != loop.index();
    then({std::nullopt, got, keep({0, queue.id(), got.seq, 0, elsewhere ? answer.store_key : 0})});
  };
  const auto orphaned = [id = queue.id(), no_ack = terms.no_ack](Loop& loop, const Answer& answer) {
    if (!answer.got) return;
    if (no_ack) return give_back(loop, {auto_acked(id, *answer.got)});
    loop.send(id.loop, SettleMail{Kind::kNeverSent, id, {answer.got->seq}});
  };
  ask_queue<Answer>(connection_, queue.id(), std::move(question), std::move(answered), orphaned);
}

// Settlements.

void ClientConsumers::settle_amended(Kind kind, const Entries& entries,
                                     const queue::Amendment& amendment) const {
  std::map<QueueId, std::vector<MessageSeq>> by_queue;
  for (const Entry& entry : entries) {
    by_queue[entry.queue].push_back(entry.seq);
    // Its queue may have to read the message first.
    if (entry.store_key != 0) connection_.note_pending_rejection(entry.queue.loop);
  }
  for (auto& [queue, of_queue] : by_queue) {
    tell_queue(connection_.loop(), queue,
               [kind, seqs = std::move(of_queue), amendment](QueueHost& host) {
                 host.settle(kind, seqs, &amendment);
               });
  }
  note_rejections(kind, entries);
}

// A crash may still leave a dead letter in both queues if it has to be durable in the new one
// first; see joint_publish.cc.
void ClientConsumers::note_rejections(Kind kind, const Entries& entries) const {
  if (kind == Kind::kReject) {
    if (VhostGate* gate = connection_.client().throttle().gate()) gate->note_rejection();
    for (const Entry& entry : entries) {
      if (entry.store_key != 0) connection_.note_pending_rejection(entry.queue.loop);
    }
  }
  // A requeue may have reached a delivery limit.
  const bool may_be_dead = rule_of(kind).is_answer && rule_of(kind).may_dead_letter();
  const Loop& loop = connection_.loop();
  if (may_be_dead && queues_of(loop).dead_letters().any_moving())
    connection_.note_pending_rejection(loop.index());
}

void ClientConsumers::when_settled(const QueueId& queue, const std::function<void()>& then) {
  // On a full disk the answer comes only when somebody frees space.
  if (store_is_full(connection_.loop())) return then();
  connection_.fence({queue.loop}, then);
}

void ClientConsumers::requeue(ConsumerKey key, Kind kind) {
  std::vector<std::uint64_t> tags;
  unacked_.find_oldest([&](const Entry& entry) {
    if (entry.consumer == key) tags.push_back(entry.tag);
    return false;
  });
  Entries entries;
  for (const std::uint64_t tag : tags) {
    unacked_.take(tag, &entries);
    if (entries.size() < UnackedDeliveries::kStep) continue;
    settle(kind, entries);
    entries.clear();
  }
  settle(kind, entries);
}

void ClientConsumers::settle_oldest(const std::set<ConsumerKey>& keys, Kind kind,
                                    Connection::LoopSet* loops) {
  std::map<ConsumerKey, std::uint64_t> oldest_tags;
  unacked_.find_oldest([&](const Entry& entry) {
    if (keys.contains(entry.consumer)) oldest_tags.try_emplace(entry.consumer, entry.tag);
    return oldest_tags.size() == keys.size();
  });
  Entries entries;
  for (const auto& [consumer, tag] : oldest_tags) unacked_.take(tag, &entries);
  for (const Entry& entry : entries) {
    if (entry.queue.loop != connection_.loop().index()) loops->insert(entry.queue.loop);
  }
  settle(kind, entries);
}

void ClientConsumers::return_all(Connection::LoopSet* loops, bool blameless) {
  blameless |= std::ranges::any_of(deferred_, &Deferred::was_refused);
  rollback();
  self_.reset();
  undecided_commits_ = 0;
  const Kind kind =
      blameless || connection_.is_interrupted() ? Kind::kInterrupted : Kind::kChannelClosed;
  for (Entries entries; !unacked_.empty(); entries.clear()) {
    unacked_.take_up_to(unacked_.step_toward(0), &entries);
    for (const Entry& entry : entries) {
      if (entry.queue.loop != connection_.loop().index()) loops->insert(entry.queue.loop);
    }
    // Stopping a shovel is not a failed delivery.
    settle(connection_.kind() == ConnectionKind::kShovel ? Kind::kNeverSent : kind, entries);
  }
}

// Timeouts.

void ClientConsumers::set_ack_timeout(ConsumerKey key, std::int64_t queue_timeout_ms) {
  ClientConsumer* consumer = find(key);
  if (consumer == nullptr || consumer->terms.no_ack) return;
  const std::int64_t wanted_ms = consumer->own_ack_timeout_ms.value_or(queue_timeout_ms);
  consumer->ack_timeout_ms =
      watch(key, consumer->queue, {wanted_ms, consumer->tag, consumer->queue_name});
}

std::int64_t ClientConsumers::watch(ConsumerKey key, const QueueId& queue, AckWatch terms) {
  // Shovels have no default, because a timeout would count against the delivery limit.
  if (terms.timeout_ms < 0) {
    const bool is_client = connection_.kind() == ConnectionKind::kClient;
    terms.timeout_ms = is_client ? connection_.settings().limits.consumer_timeout_ms : 0;
  }
  // The API has a time limit of its own for the messages that it holds.
  if (connection_.kind() == ConnectionKind::kRequest || (terms.timeout_ms == 0 && !timeouts_))
    return 0;
  if (!timeouts_) timeouts_ = std::make_unique<AckTimeouts>();
  timeouts_->watch(key, queue, terms);
  if (terms.timeout_ms != 0) check_within(std::min<MonotonicMs>(terms.timeout_ms, 1000));
  return terms.timeout_ms;
}

void ClientConsumers::check_within(MonotonicMs time) {
  Loop& loop = connection_.loop();
  if (timer_ && timer_.at <= loop.now() + time) return;
  loop.cancel_timer(timer_);
  timer_ = loop.call_at(loop.now() + time, [channel = address()](Loop& later) {
    if (ClientConsumers* self = find_consumers(later, channel)) self->check_timeouts();
  });
}

std::optional<OverdueDelivery> ClientConsumers::find_overdue() const {
  const MonotonicMs now = connection_.loop().now();
  // A JMS client accepts a message in its transaction before the work begins. In AMQP 0-9-1, an
  // uncommitted ack ends the timeout.
  for (const Deferred& pending : deferred_) {
    if (pending.transaction == 0) break;
    for (const Entry& entry : pending.entries) {
      auto overdue = timeouts_->check(now, entry);
      if (!overdue) continue;
      overdue->transaction = pending.transaction;
      return overdue;
    }
  }
  return timeouts_->find_overdue(now, unacked_);
}

void ClientConsumers::check_timeouts() {
  timer_ = {};
  if (holds_nothing())
    return timeouts_->forget_if([this](ConsumerKey key) { return find(key) == nullptr; });
  // An answer that is under way may need its channel.
  constexpr MonotonicMs kSoonMs = 20;
  if (connection_.is_paused()) return check_within(kSoonMs);
  const Loop& loop = connection_.loop();
  const MonotonicMs began = loop.clock().now_ms();
  if (const auto overdue = find_overdue()) {
    check_within(kSoonMs);
    return connection_.on_ack_timeout(channel_, *overdue);
  }
  // Very many deliveries without a timeout, beside a few with a short one, make the search slow.
  constexpr MonotonicMs kPauseFactor = 20;
  check_within(std::max(timeouts_->interval_ms(), kPauseFactor * (loop.clock().now_ms() - began)));
}

}  // namespace leveret::server
