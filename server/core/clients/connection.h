#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <boost/intrusive/list.hpp>

#include "server/core/auth/login.h"
#include "server/core/auth/service_outage.h"
#include "server/core/clients/access/access_monitor.h"
#include "server/core/clients/client_context.h"
#include "server/core/clients/loop_connections.h"
#include "server/core/clients/publish/open_transactions.h"
#include "server/core/clients/recent_requests.h"
#include "server/core/counters/client_memory.h"
#include "server/core/events/lifecycle_events.h"
#include "server/runtime/loop/ask.h"

namespace leveret::server {

class ClientConsumers;
struct ClientDetails;
struct OverdueDelivery;

// Why a connection handles no further request. Several reasons can apply, and each ends by itself.
enum class Pause : std::uint8_t {
  kNone = 0,
  kAnswer = 1,      // of another loop, a worker or a timer
  kPermission = 2,  // the auth service is being asked
  kOutcomes = 4,    // of earlier publishes, or of a commit
  kFanOut = 8,      // the loop serves other clients first
  kRetained = 16,   // the store of retained messages is congested
  kRefused = 32,    // the socket only waits to be closed
  kMove = 64,       // to another loop
  kRepeat = 128,    // with kMove: the current request is handled again there
};

// What follows a step that has to wait for the auth service.
struct PermissionRetry {
  // Runs after the answer, and at growing intervals while there is none. A request that stays in
  // the input needs nothing here.
  std::function<void()> again = [] {};
  // For a step that can be refused without losing a message. It runs in place of again() once the
  // service has not answered for `patience_ms`.
  std::function<void()> give_up = {};
  MonotonicMs patience_ms = 1000;
  Pause pause = Pause::kPermission;  // kNone: requests are handled meanwhile
};

// Each ClientConsumers is in the list of its connection for as long as it lives.
struct ListedChannel
    : boost::intrusive::list_base_hook<boost::intrusive::link_mode<boost::intrusive::auto_unlink>> {
};
using ChannelList =
    boost::intrusive::list<ListedChannel, boost::intrusive::constant_time_size<false>>;

// One client of the broker, whatever its protocol. Its requests are handled in order: while it
// waits for the answer of another loop or a worker, it handles no further one. A protocol that has
// a socket derives from SocketConnection.
//
// Home loop: the one it was accepted on, or has moved to. Lifetime: owned by that loop's
// LoopConnections. A task must not keep a pointer to it, but looks it up there by its id.
class Connection : public std::enable_shared_from_this<Connection> {
 public:
  using Phase = ConnectionPhase;
  using LoopSet = std::set<std::uint16_t>;

  Connection(Loop& loop, ConnectionId id, ConnectionKind kind);
  Connection(const Connection&) = delete;
  Connection& operator=(const Connection&) = delete;
  virtual ~Connection() = default;

  ConnectionId id() const { return id_; }
  ConnectionKind kind() const { return kind_; }
  Loop& loop() const { return *loop_; }
  virtual const Peer& peer() const = 0;
  std::string name() const { return peer().name(); }
  // As they were when the connection was accepted.
  const RuntimeSettings& settings() const { return *settings_; }
  ClientContext& client() { return client_; }
  const ClientContext& client() const { return client_; }
  AccessMonitor& access_monitor() { return access_monitor_; }
  // REQUIRES: it has a vhost.
  OpenTransactions& open_transactions() {
    if (!open_transactions_) open_transactions_ = std::make_unique<OpenTransactions>(*this);
    return *open_transactions_;
  }
  bool has_used_transactions() const { return open_transactions_ != nullptr; }
  std::uint64_t transaction_bytes() const {
    return open_transactions_ ? open_transactions_->bytes() : 0;
  }
  virtual std::uint64_t unread_output_bytes() const { return 0; }
  // The client's request causes a direct reply or a return, which no queue can hold back.
  virtual void note_adds_replies() {}

  Phase phase() const { return phase_; }
  bool is_open() const { return phase_ == Phase::kOpen; }
  // The connection is over, but its socket is still open.
  bool lingers() const { return phase_ > Phase::kClosing && !has_ended(); }
  bool has_ended() const { return phase_ == Phase::kEnded; }
  // The connection ends through no fault of the client, for example because the broker stops.
  virtual bool is_interrupted() const { return interrupted_ || loop_->loops().stopping(); }

  // What LoopConnections and the management code call.

  virtual void start() = 0;
  // Whatever has kept the socket from being read may be gone.
  virtual void resume_reading() {}
  // At the end of a loop iteration, after LoopConnections::flush_later().
  virtual void flush() {}
  // Twice a second.
  virtual void on_tick() = 0;
  // The loop did not run for this long, which must not count against the client's timeouts.
  virtual void extend_deadlines(MonotonicMs /*time*/) {}
  virtual void on_alarm_changed() = 0;
  // A publish that has waited for its rate limit may try again.
  void tokens_back();
  // Tells the client why, if the protocol can, and ends the connection within a few seconds.
  virtual void close_by_server(const protocol::AmqpError& error) = 0;
  // As close_by_server(), and the messages of its temporary queues are reported as lost.
  void force_close(const protocol::AmqpError& error) {
    note_forced_out();
    close_by_server(error);
  }
  // The broker ends the connection, although the client has neither left nor broken the protocol.
  void note_forced_out(bool is_forced = true) { is_forced_out_ = is_forced; }
  bool is_forced_out() const { return is_forced_out_ || is_interrupted(); }
  // As close_by_server(), but unacknowledged messages do not count against a delivery limit.
  void interrupt(const protocol::AmqpError& error) {
    interrupted_ = true;
    close_by_server(error);
  }
  // After close_by_server(): frees the connection without waiting for the client's answer.
  virtual void stop_lingering() {}
  // Fills in the protocol, the mechanism, the client's properties and the negotiated limits, as far
  // as the handshake has got. Unlike report(), it works in every phase.
  virtual void describe_handshake(ConnectionState* /*state*/) const {}
  // Empty: the connection is not open, or not listed. Also passes on its message counts.
  virtual std::optional<ConnectionState> report() { return std::nullopt; }
  // Adds what only its protocol has. REQUIRES: report() is not empty.
  virtual void describe(ClientDetails* /*details*/) {}
  virtual std::vector<ConsumerState> consumers() const { return {}; }
  // Null: there is no such channel.
  virtual ClientConsumers* consumers_of(const ChannelAddress& /*channel*/) { return nullptr; }

  // For a planned stop; see client_drain.h.
  ChannelList& channel_list() { return channel_list_; }
  RecentRequests& recent_requests() { return recent_requests_; }
  void drain(std::shared_ptr<const StopTerms> terms) { stop_terms_ = std::move(terms); }
  // Null unless the client is about to be closed. They also apply to its new consumers and gets.
  std::shared_ptr<const StopTerms> stop_terms() const {
    if (kind_ != ConnectionKind::kClient) return nullptr;
    return stop_terms_ ? stop_terms_ : connections_of(*loop_).stop_terms();
  }
  // Whether a publish or a commit has not had its outcome yet.
  virtual bool has_publishes_under_way() const { return false; }
  virtual void mark_output() {}
  // Output from before mark_output() that has not reached the peer. This costs a system call.
  virtual std::uint64_t undelivered_bytes() const { return 0; }
  // Ends the connection if its output still has messages that need no ack, which requeues them.
  virtual void end_if_unsent() {}

  // What queues and other connections send.

  virtual void on_published(const PublishedMail& mail) = 0;
  // False: the consumer is gone or has no room, and the message goes back to its queue.
  virtual bool on_delivery(const DeliverMail& /*mail*/) { return false; }
  // A delivery is on its way back to that loop.
  void note_returned(std::uint16_t loop) { returned_to_.insert(loop); }
  virtual void on_consumer_cancelled(const CancelMail& /*mail*/) {}
  // Must requeue the delivery, or close its channel. By default it calls close_by_server().
  virtual void on_ack_timeout(ChannelId channel, const OverdueDelivery& overdue);
  // See direct_reply.h. False: the channel does not have that address, or not any more.
  virtual bool has_reply_address(const ChannelAddress& /*channel*/,
                                 std::string_view /*name*/) const {
    return false;
  }
  virtual bool on_direct_reply(const ChannelAddress& /*channel*/,
                               const queue::MessageRef& /*message*/) {
    return false;
  }

  // Waiting. Each function below holds further requests back until `then` has run. If the
  // connection is over by that time, `then` does not run.

  // As server::ask(). If the connection is over, orphan(Loop&, result) runs in place of
  // then(result). A question to this loop is asked, and may be answered, at once. See questions.h.
  template <typename Result, typename Question, typename Then, typename Orphan>
  void ask(std::uint16_t to, Question question, Then then, Orphan orphan);
  template <typename Result, typename Question, typename Then>
  void ask(std::uint16_t to, Question question, Then then) {
    ask<Result>(to, question, then, [](Loop&, const Result&) {});
  }
  template <typename Result>
  void ask_worker(Workers& workers, std::function<Result()> job, Callback<Result> then,
                  Pause reason = Pause::kAnswer);
  // Every permission check on a loop runs in a step of one of these two functions. A step must make
  // its checks before it has any effect. If the auth service has to be asked, the step is left, and
  // the result is false. plan() then returns the PermissionRetry.
  template <typename Step, typename Plan>
  bool try_with_permissions(Step step, Plan plan) try {
    step();
    return true;
  } catch (const PermissionUnknown& unknown) {
    ask_auth_service(unknown, plan());
    return false;
  }
  // For a step that owns its data, and so can simply run again.
  void with_permissions(const std::function<void()>& step,
                        const std::function<void()>& give_up = {});
  void pause_for(MonotonicMs time, const std::function<void()>& then,
                 Pause reason = Pause::kAnswer);
  // Waits until these loops have handled everything that was sent to them so far, including the
  // dead letters that it has caused.
  void fence(const LoopSet& loops, const std::function<void()>& then);
  // As fence(), and also waits for deliveries that are on their way back to their queues. Then it
  // does await_auto_deletes().
  void fence_returned(const LoopSet& loops, std::function<void()> then);
  // A consumer has left an auto-delete queue of the loop `home`. await_auto_deletes() calls then()
  // when those that had no other consumer are out of the routes of all loops.
  void note_left_auto_delete(std::uint16_t home, const std::string& queue) {
    left_auto_delete_.emplace_back(home, queue);
  }
  void await_auto_deletes(const std::function<void()>& then);
  // The client's own loop writes an ack, but the queue's loop writes a rejection, and later. A
  // protocol calls fence_rejections() before a request that gets an answer. That answer then means
  // that the rejections survive SIGKILL. The same applies to amendments.
  void note_pending_rejection(std::uint16_t queue_loop) { rejected_at_.insert(queue_loop); }
  bool has_pending_rejections() const { return !rejected_at_.empty(); }
  void fence_rejections(const std::function<void()>& then);
  // For a wait whose end only the protocol knows.
  void hold_input(Pause reason) { pauses_ |= static_cast<std::uint8_t>(reason); }
  void release_input(Pause reason);
  bool is_paused() const { return pauses_ != 0; }
  bool is_paused(Pause reason) const { return (pauses_ & static_cast<std::uint8_t>(reason)) != 0; }
  // Calls go_on() from the loop, for a caller that is in the middle of something.
  void go_on_later();

  // For ClientContext::open_vhost().
  void mark_open();
  // Emits an event about this connection or one of its parts. add_fields(FieldTableBuilder&) runs
  // only if there is a subscriber.
  template <typename AddFields>
  void emit(LifecycleEvent::Kind kind, AddFields add_fields) const;
  void add_address_fields(protocol::FieldTableBuilder& fields) const;
  // Counts a channel that was opened or closed, also for the user's limit, and emits its event.
  // ClientObjects::add() must have admitted it.
  void note_channel(ChannelId channel, bool opened);

 protected:
  // Unlike release_input(), these two leave it to the caller to go on.
  void end_pause(Pause reason) {
    pauses_ &= static_cast<std::uint8_t>(~static_cast<unsigned>(reason));
  }
  void end_all_pauses() { pauses_ = 0; }

  // Handles the requests that have waited.
  virtual void go_on() = 0;
  // Ends the connection if the client has closed its side, although input is left.
  virtual void end_if_hung_up() {}
  // The connection is no longer open: cancels its consumers and requeues its unacknowledged
  // messages. Adds the loops that it has sent something to.
  virtual void release_messages(LoopSet* loops) = 0;

  // Never goes back to an earlier phase. Returns the loops of release_messages(), if that ran.
  LoopSet enter_phase(Phase phase);
  // For a client that has asked to close. When `then` runs, its messages are back in their queues
  // and its exclusive queues are deleted.
  void close_gracefully(const std::function<void()>& then);
  bool has_left_auto_delete() const { return !left_auto_delete_.empty(); }
  // As await_auto_deletes(), but input goes on, and then() runs even if the connection has ended.
  // If it is no longer open, its exclusive queues are deleted too.
  void after_deletions(const std::function<void(Loop&)>& then);
  // Enters kEnded. The object is destroyed at the end of the loop iteration.
  void finish();

  Loop* loop_;
  const MonotonicMs created_at_ = loop_->now();

 private:
  void close_without_waiting(const std::function<void()>& then);
  // Runs then() and goes on with the input. False: that connection waits for no answer any more.
  static bool take_answer(Loop& loop, ConnectionId id, const std::function<void()>& then,
                          Pause ended = Pause::kAnswer);
  void ask_auth_service(const PermissionUnknown& unknown, PermissionRetry retry);
  void after_auto_deletes(const std::function<void(Loop&)>& then);
  void count(NodeCount which) const;
  void add_identifying_fields(protocol::FieldTableBuilder& fields) const;

  const ConnectionId id_;
  const ConnectionKind kind_;
  Phase phase_ = Phase::kHandshake;
  std::uint8_t pauses_ = 0;
  bool interrupted_ = false;
  bool is_forced_out_ = false;
  std::shared_ptr<const StopTerms> stop_terms_;
  ChannelList channel_list_;
  RecentRequests recent_requests_;
  const std::shared_ptr<const RuntimeSettings> settings_;
  ClientContext client_{*this, id_};
  AccessMonitor access_monitor_{*this};
  ServiceOutage auth_outage_;
  // The exchange of a message that waits for the auth service, and cannot be refused.
  std::unique_ptr<std::string> unchecked_publish_;
  std::unique_ptr<OpenTransactions> open_transactions_;
  std::vector<std::pair<std::uint16_t, std::string>> left_auto_delete_;
  LoopSet returned_to_;  // since the last fence_returned()
  LoopSet rejected_at_;  // since the last fence() on each
};

template <typename Result, typename Question, typename Then, typename Orphan>
void Connection::ask(std::uint16_t to, Question question, Then then, Orphan orphan) {
  loop_->assert_home();
  hold_input(Pause::kAnswer);
  const auto back = [id = id_, then, orphan](Loop& here, const Result& result) {
    if (!take_answer(here, id, [&] { then(result); })) orphan(here, result);
  };
  if (to != loop_->index()) return server::ask<Result>(*loop_, to, question, back);
  // While this function runs, its caller goes on with the input by itself.
  const auto at_once = std::make_shared<bool>(true);
  question(*loop_, [this, at_once, to, then, back](Loop& from, Result result) {
    if (!*at_once) return reply_to<Result>(to, back)(from, std::move(result));
    end_pause(Pause::kAnswer);
    then(result);
  });
  *at_once = false;
}

template <typename Result>
void Connection::ask_worker(Workers& workers, std::function<Result()> job, Callback<Result> then,
                            Pause reason) {
  loop_->assert_home();
  hold_input(reason);
  workers.post([job = std::move(job), then = std::move(then), reason, id = id_,
                self = weak_from_this(), &here = *loop_] {
    // Work for clients that have given up would keep the others waiting.
    if (self.expired()) return;
    try {
      here.post([then, reason, id, result = job()](Loop& back) {
        take_answer(back, id, std::bind_front(then, result), reason);
      });
    } catch (...) {
      // The client would wait forever. The worker logs the exception.
      here.post([id](Loop& back) {
        if (Connection* waiting = connections_of(back).find(id))
          waiting->interrupt(
              protocol::make_error(protocol::ReplyCode::kInternalError, "see the broker's log"));
      });
      throw;
    }
  });
}

template <typename AddFields>
void Connection::emit(LifecycleEvent::Kind kind, AddFields add_fields) const {
  loop_->assert_home();
  if (kind_ == ConnectionKind::kRequest) return;
  emit_event(*loop_, kind, [&](protocol::FieldTableBuilder& fields) {
    add_identifying_fields(fields);
    add_fields(fields);
  });
}

}  // namespace leveret::server
