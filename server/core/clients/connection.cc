#include "server/core/clients/connection.h"

#include <algorithm>

#include "config/model/refusals.h"
#include "server/core/clients/connection_events.h"
#include "server/core/clients/consume/ack_timeouts.h"
#include "server/core/clients/questions.h"
#include "server/core/control/queues/queue_deletion.h"
#include "server/core/durability/turn_journal.h"
#include "server/core/queues/discards/discards.h"
#include "server/runtime/process/log_area.h"

namespace leveret::server {

Connection::Connection(Loop& loop, ConnectionId id, ConnectionKind kind)
    : loop_(&loop), id_(id), kind_(kind), settings_(connections_of(loop).settings()) {}

void Connection::count(NodeCount which) const {
  if (kind_ != ConnectionKind::kRequest) ++connections_of(*loop_).counters().totals.churn[which];
}

void Connection::note_channel(ChannelId channel, bool opened) {
  loop_->assert_home();
  client_.count_channels(opened ? 1 : -1);
  if (!opened) client_.objects().remove(Held::kChannels);
  count(opened ? NodeCount::kChannelCreated : NodeCount::kChannelClosed);
  emit(opened ? LifecycleEvent::Kind::kChannelCreated : LifecycleEvent::Kind::kChannelClosed,
       [channel](protocol::FieldTableBuilder& fields) { fields.int32("channel", channel.value); });
}

void Connection::on_ack_timeout(ChannelId /*channel*/, const OverdueDelivery& overdue) {
  loop_->assert_home();
  force_close(config::precondition_error(
      fmt::format("delivery acknowledgement timed out after {} ms for consumer '{}' of queue '{}'; "
                  "acknowledge sooner, or raise the consumer timeout",
                  overdue.watch.timeout_ms, overdue.watch.consumer_tag, overdue.watch.queue)));
}

void Connection::add_identifying_fields(protocol::FieldTableBuilder& fields) const {
  fields.string("vhost", client_.vhost_name())
      .string("connection", name())
      .int64("connection_id", static_cast<std::int64_t>(id_.value))
      .string("user", client_.user());
}

void Connection::add_address_fields(protocol::FieldTableBuilder& fields) const {
  loop_->assert_home();
  const Peer& other = peer();
  fields.string("host", other.own_host).int32("port", other.own_port);
  fields.string("peer_host", other.host).int32("peer_port", other.port);
  fields.boolean("ssl", other.tls != nullptr);
}

void Connection::mark_open() {
  loop_->assert_home();
  enter_phase(Phase::kOpen);
  count(NodeCount::kConnectionCreated);
  emit_connection_event(*this, LifecycleEvent::Kind::kConnectionCreated, created_at_);
  access_monitor_.refresh();
  on_alarm_changed();
}

Connection::LoopSet Connection::enter_phase(Phase phase) {
  if (const auto exchange = std::move(unchecked_publish_); exchange && client_.vhost() != nullptr) {
    log_of(LogArea::kConnection)
        .warn(
            "connection {} ({}): ended while a message was waiting for the auth service; that "
            "message and any later ones are dropped",
            name(), client_.user());
    discard(*client_.vhost(), *exchange,
            {.because = "the publisher's connection ended before the auth service answered"});
  }
  const bool was_open = is_open();
  phase_ = std::max(phase_, phase);
  LoopSet loops;
  if (!was_open) return loops;
  count(NodeCount::kConnectionClosed);
  if (kind_ == ConnectionKind::kClient &&
      loop_->now() - created_at_ <= ShortConnection::kLongestMs) {
    connections_of(*loop_).counters().note_short_connection(
        {loop_->now(), client_.vhost_name(), client_.user(),
         client_label(client_.client_name(), client_.user(), peer())});
  }
  release_messages(&loops);
  if (is_forced_out())
    send_to_control(*loop_, [id = id_](Control& control) { note_forced_close(control, id); });
  emit_connection_event(*this, LifecycleEvent::Kind::kConnectionClosed, created_at_);
  return loops;
}

void Connection::close_gracefully(const std::function<void()>& then) {
  LoopSet loops = enter_phase(Phase::kClosing);
  // On a full disk other loops answer only when somebody frees space, which may never happen.
  if (!journal_of(*loop_).write() || store_is_full(*loop_)) loops.clear();
  fence_returned(loops, [this, then] {
    if (kind_ == ConnectionKind::kClient && !client_.may_own_queues())
      return close_without_waiting(then);
    const auto question = [id = id_](Control& control, const Reply<Done>& reply) {
      close_connection(control, id, reply);
    };
    ask_control<Done>(*this, question, [then](Done) { then(); });
  });
}

// The control loop has nothing to delete, and hears of the close before any later question.
void Connection::close_without_waiting(const std::function<void()>& then) {
  hold_input(Pause::kAnswer);
  // This mail leaves with all that the connection has sent to other loops.
  loop_->send(loop_->index(), Task([id = id_, then](Loop& here) {
                here.loops().control().post_without_waking([id](Loop& control) {
                  close_connection(control.part<Control>(), id, [](Loop&, Done) {});
                });
                take_answer(here, id, then);
              }));
}

void Connection::finish() {
  const bool known_to_control = client_.vhost() != nullptr && phase_ != Phase::kClosed;
  enter_phase(Phase::kEnded);
  if (known_to_control) {
    send_to_control(*loop_, [id = id_](Control& control) {
      close_connection(control, id, [](Loop&, Done) {});
    });
  }
  connections_of(*loop_).remove(id_);
}

void Connection::tokens_back() {
  loop_->assert_home();
  client_.throttle().tokens_back();
  go_on();
}

bool Connection::take_answer(Loop& loop, ConnectionId id, const std::function<void()>& then,
                             Pause ended) {
  Connection* connection = connections_of(loop).find(id);
  if (connection == nullptr || connection->lingers()) return false;
  connection->end_pause(ended);
  try {
    then();
    connection->go_on();
  } catch (const PermissionUnknown&) {
    // The callback may have had effects, so it cannot run again. Only this client pays for the bug.
    connection->interrupt(
        protocol::make_error(protocol::ReplyCode::kInternalError,
                             "a permission check could not wait for the auth service"));
  }
  return true;
}

void Connection::go_on_later() {
  loop_->assert_home();
  loop_->send(loop_->index(), Task([id = id_](Loop& loop) {
                if (Connection* connection = connections_of(loop).find(id)) connection->go_on();
              }));
}

void Connection::release_input(Pause reason) {
  loop_->assert_home();
  if (!is_paused(reason)) return;
  end_pause(reason);
  go_on_later();
}

void Connection::pause_for(MonotonicMs time, const std::function<void()>& then, Pause reason) {
  loop_->assert_home();
  hold_input(reason);
  loop_->call_at(loop_->now() + time,
                 [id = id_, then, reason](Loop& loop) { take_answer(loop, id, then, reason); });
}

void Connection::with_permissions(const std::function<void()>& step,
                                  const std::function<void()>& give_up) {
  loop_->assert_home();
  try_with_permissions(std::cref(step), [&] {
    return PermissionRetry{[this, step, give_up] { with_permissions(step, give_up); }, give_up};
  });
}

void Connection::ask_auth_service(const PermissionUnknown& unknown, PermissionRetry retry) {
  // A client may publish and leave at once. Its messages outlast an outage of this length.
  constexpr MonotonicMs kHungUpWaitMs = 30'000;
  // A shovel's source keeps the message.
  if (unknown.publishes_to && !retry.give_up && kind_ != ConnectionKind::kShovel) {
    unchecked_publish_ = std::make_unique<std::string>(*unknown.publishes_to);
    retry.again = [this, repeat = std::move(retry.again)] {
      unchecked_publish_.reset();
      repeat();
    };
  }
  const auto job = [question = unknown.ask] {
    return question({.thread = Requester::Thread::kService});
  };
  const auto answered = [this, learn = unknown.learn, retry,
                         asked_at = loop_->now()](std::optional<bool> allowed) {
    if (allowed.has_value()) {
      auth_outage_.reset();
      learn(*allowed);
      return retry.again();
    }
    auth_outage_.note_failure(asked_at);
    const MonotonicMs waited = auth_outage_.duration_ms(loop_->now());
    if (retry.give_up && waited >= retry.patience_ms) {
      auth_outage_.reset();
      return retry.give_up();
    }
    // The request is repeated, and not only its question, because a reload may replace the service.
    pause_for(auth_outage_.retry_delay_ms(loop_->now()), retry.again, retry.pause);
    if (waited >= kHungUpWaitMs && is_paused(Pause::kPermission)) end_if_hung_up();
  };
  ask_worker<std::optional<bool>>(loop_->part<Users>().services->service_workers, job, answered,
                                  retry.pause);
}

void Connection::fence(const LoopSet& loops, const std::function<void()>& then) {
  loop_->assert_home();
  if (loops.empty()) return then();
  for (const std::uint16_t index : loops) rejected_at_.erase(index);
  hold_input(Pause::kAnswer);
  const auto question = [](Loop& other, const Reply<Done>& reply) {
    queues_of(other).dead_letters().when_moved([&other, reply] { reply(other, {}); });
  };
  ask_each<Done>(*loop_, loops, question,
                 [id = id_, then](Loop& back, const auto&) { take_answer(back, id, then); });
}

void Connection::fence_rejections(const std::function<void()>& then) {
  loop_->assert_home();
  if (store_is_full(*loop_)) rejected_at_.clear();
  fence(std::exchange(rejected_at_, {}), then);
}

void Connection::fence_returned(const LoopSet& loops, std::function<void()> then) {
  loop_->assert_home();
  fence(loops, [this, then = std::move(then)] {
    // These deliveries were sent before their consumers were cancelled, and arrived afterwards.
    LoopSet returned_to = std::exchange(returned_to_, {});
    if (store_is_full(*loop_)) returned_to.clear();
    fence(returned_to, [this, then] { await_auto_deletes(then); });
  });
}

void Connection::await_auto_deletes(const std::function<void()>& then) {
  loop_->assert_home();
  if (store_is_full(*loop_)) left_auto_delete_.clear();
  if (!has_left_auto_delete()) return then();
  hold_input(Pause::kAnswer);
  after_auto_deletes([id = id_, then](Loop& back) { take_answer(back, id, then); });
}

void Connection::after_auto_deletes(const std::function<void(Loop&)>& then) {
  LoopSet homes;
  std::vector<std::string> names;
  for (auto& [home, name] : std::exchange(left_auto_delete_, {})) {
    homes.insert(home);
    names.push_back(std::move(name));
  }
  if (homes.empty()) return then(*loop_);
  // The question goes through the queue's loop, so that it follows the request for the deletion.
  const auto question = [vhost = client_.vhost_name(), names](Loop& home,
                                                              const Reply<Done>& reply) {
    send_to_control(home, [=](Control& control) { await_deletions(control, vhost, names, reply); });
  };
  ask_each<Done>(*loop_, homes, question, [then](Loop& back, const auto&) { then(back); });
}

void Connection::after_deletions(const std::function<void(Loop&)>& then) {
  if (is_open()) return after_auto_deletes(then);
  after_auto_deletes([id = id_, then](Loop& here) {
    const auto reply = reply_to<Done>(here.index(), [then](Loop& back, Done) { then(back); });
    send_to_control(here, [id, reply](Control& control) { close_connection(control, id, reply); });
  });
}

}  // namespace leveret::server
