#pragma once

#include <atomic>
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

#include <boost/unordered/unordered_flat_map.hpp>

#include "config/model/access.h"
#include "protocol/connection_fsm.h"
#include "protocol/methods.h"
#include "server/core/queues/loop_routes.h"
#include "server/frontends/amqp/channel.h"
#include "server/frontends/amqp/client_output.h"
#include "server/frontends/amqp/publish_gate.h"
#include "server/frontends/amqp/read_pace.h"
#include "server/frontends/amqp/sessions.h"
#include "server/frontends/amqp/socket_input.h"
#include "server/runtime/loop/ask.h"

namespace leveret::server {

// One client connection. Bytes come from its SocketInput, pass its PublishGate and the protocol's
// state machine, and reach its channels; answers leave by its ClientOutput. Frames are handled in
// order: while the answer of another loop is awaited, no more input is.
//
// Home loop: the one it was accepted on, or has moved to. Lifetime: owned by that loop's Sessions;
// a task finds it there by its id.
class Session : public std::enable_shared_from_this<Session> {
 public:
  Session(Loop& loop, ConnectionId id, std::unique_ptr<Transport> transport);

  ConnectionId id() const { return id_; }
  std::string name() const { return transport_->peer().name(); }
  Loop& loop() const { return *loop_; }
  const RuntimeSettings& settings() const { return *settings_; }
  std::uint32_t frame_max() const { return fsm_.frame_max(); }
  bool client_capability(std::string_view name) const { return fsm_.client_capability(name); }
  const std::string& user() const { return client_.identity.name; }
  // Shovels and API requests have none: a timeout would count against the delivery limit.
  std::int64_t default_ack_timeout_ms() const {
    return client_.kind == SessionKind::kClient ? settings_->limits.consumer_timeout_ms : 0;
  }
  bool is_own_user() const { return client_.identity.source == Identity::Source::kOwn; }
  bool is_shovel() const { return client_.kind == SessionKind::kShovel; }
  // If not empty, every publish goes to this queue alone, whatever its exchange and keys are.
  const std::string& fixed_queue() const { return client_.fixed_queue; }
  // The session ends because the broker stops, or because the client's cluster node is lost.
  bool is_interrupted() const {
    return interrupted_ || loop_->loops().stopping() || transport_->lost_with_its_node();
  }
  bool user_may_impersonate() const { return client_.may_impersonate; }
  // Null before connection.open.
  const VhostView* vhost() const { return vhost_.get(); }
  const std::string& vhost_name() const { return vhost_->name; }
  // Its checks may throw RightUnknown while a frame is handled, which then is handled again.
  const config::Rights* access() const { return client_.access.get(); }
  // Empty: it is not open, or not listed. Passes on the counts of its channels.
  std::optional<SessionState> report();

  // For Sessions.

  // Before start(): the other end is in this process, and is this user whatever its login says.
  void vouch_for(const Identity& user, SessionKind kind, const std::string& queue = "") {
    client_.identity = user;
    client_.kind = kind;
    client_.fixed_queue = queue;
  }
  // Begins to read; the handshake's time runs from here.
  void start();
  void on_event(const SocketEvents::Event& event);
  bool waits_to_write() const { return output_.waits_for_socket(); }
  // What kept the socket from being read may have gone.
  void resume_reading();
  void flush();
  void on_tick();
  // The loop could not hear the client for so long, which is not to count as its silence.
  void excuse(MonotonicMs time);
  // Writes connection.close and ends once the peer has answered or a few seconds have passed.
  void close_by_server(const protocol::AmqpError& error);
  // As close_by_server(), but unacknowledged messages do not count against a delivery limit.
  void interrupt(const protocol::AmqpError& error) {
    interrupted_ = true;
    close_by_server(error);
  }
  void on_alarm_changed();
  // The loop has other users, permissions or publish accounts now.
  void refresh_rights();
  // Cancels the consumers whose queue the user may not read any more. Their unacknowledged messages
  // stay with the channel. If the auth service has to be asked, that happens in the background.
  void review_consumers();
  // A publish that waited for its rate limit may come.
  void tokens_back();
  // See Sessions::find_channel().
  Channel* find_channel(const ChannelAddress& address);
  void on_published(const PublishedMail& mail);
  void on_consumer_cancelled(const CancelMail& mail);
  void owe(const CreditMail& credit) { output_.owe(credit); }
  // A delivery is on its way back to that loop.
  void note_returned(std::uint16_t loop) { returned_to_.insert(loop); }

  // For channels: output.

  OutputQueue& output() { return output_.queue(); }
  template <typename Method>
  void write(ChannelId channel, const Method& method) {
    protocol::write_method(output_.buffer(), channel, method);
    touch_output();
  }
  // What was put out last must not leave before the records of this turn are written.
  void note_reliance() { output_.rely_on_journal(true); }
  // A reply was added to output() that may be large.
  void note_output() {
    touch_output();
    if (output_.passes_limit()) write_early();
  }
  // As note_output(), for what the client has not asked for at that moment. `size_before`: that of
  // output() without it.
  void note_delivery(std::size_t size_before) {
    output_.note_unasked(size_before);
    note_output();
  }
  // For a consumer of this loop that has just got a message: whether it can have another.
  Receiver::Taken after_delivery(const QueueId& queue, ConsumerId consumer) {
    if (!output_.is_full()) return Receiver::Taken::kYes;
    output_.remember_paused(queue, consumer);
    return Receiver::Taken::kLast;
  }
  // The channel has confirms to write at the end of the turn.
  void mark_confirms(Channel& channel);
  // Until it is false again the client is told of no cancelled consumer: clients that wait for an
  // answer take such a notice for a failure.
  void hold_cancel_notices(bool hold);
  // Closes the channel or the connection, as error.scope says, with the ids of the method at fault.
  void fail(ChannelId channel, protocol::AmqpError error);
  // Channels are to look for overdue acknowledgements after that time, if not before.
  void watch_acks(MonotonicMs interval_ms);

  // For channels: input.

  // A whole message has come.
  void note_publish(std::uint64_t body_bytes) {
    pace_.count();
    SessionTally& tally = sessions_of(*loop_).tally();
    tally.totals.sizes.add(body_bytes);
    if (!published_since_report_) [[unlikely]] {
      published_since_report_ = true;
      tally.publishers.push_back(id_);
    }
    if (gate_.count(body_bytes)) tell_of_alarm();
  }
  // An ack, nack or reject has come on a channel with so many deliveries unsettled.
  void note_settlement(std::size_t unacked) { pace_.count_settlement(unacked); }
  // A message was given to its queues, which decides how fast more is read.
  void note_published(const Published& published) {
    in_flight_bytes_ += published.bytes_under_way;
    // The reads of a gathered connection leave the loop time for consumers as they are.
    if (published.lag != Lag::kNone && !pace_.gathers()) input_.note_lag(published.lag);
  }
  // A publish goes to so many queues. One read may bring thousands of such messages, whose entries
  // would fill the memory before the loop looks at it: after many, input waits for that look.
  void note_fan_out(std::size_t queues);
  // A quiet session (no consumers, nothing unsettled) that uses queues of another loop moves there.
  // True: it will, and no further input is handled until it has; with repeat_method the method that
  // is being handled now is handled again there. False: it stays.
  bool move_towards(std::uint16_t loop, bool repeat_method);
  // Nothing more of the input is handled until release_input().
  void hold_input() { pause_ = Pause::kAnswer; }
  void release_input();

  // As server::ask(), with input held until then(result) has run. If the session has ended or
  // failed by then, orphan(Loop&, result) runs instead. A question to this loop is asked, and may
  // be answered, at once. See also questions.h.
  template <typename Result, typename Question, typename Then, typename Orphan>
  void ask(std::uint16_t to, Question question, Then then, Orphan orphan);
  template <typename Result, typename Question, typename Then>
  void ask(std::uint16_t to, Question question, Then then) {
    ask<Result>(to, question, then, [](Loop&, const Result&) {});
  }
  // then() runs here after everything sent to these loops so far was handled there, dead letters
  // that it caused included.
  void fence(const std::set<std::uint16_t>& loops, const std::function<void()>& then);

 private:
  using Life = SessionLife;
  // Why the next frame is not handled.
  enum class Pause : std::uint8_t {
    kNone,
    kAnswer,
    kMove,           // to move_to_
    kMoveAndRepeat,  // and the method that has asked for it is handled there
  };
  // Who is connected, and with which rights.
  struct Client {
    Identity identity;
    SessionKind kind = SessionKind::kClient;
    std::string fixed_queue;
    std::string mechanism;
    std::shared_ptr<const config::Rights> access;
    MonotonicMs access_since = 0;
    // Kept so that it can be checked against a new configuration. Null: no token was presented.
    std::shared_ptr<const std::string> token;
    std::uint64_t backend_generation = 0;  // that has checked the token, or that `access` asks
    std::weak_ptr<Done> recheck;           // expired unless Session::recheck() is under way
    // Open channels of this user on all connections; null unless the session is open.
    std::shared_ptr<std::atomic<std::int64_t>> channels;
    std::int64_t channels_max = -1;  // -1: no limit
    bool may_impersonate = false;
    bool loses_early_confirms = false;
  };

  bool is_open() const { return life_ == Life::kOpen; }
  bool lingers() const { return life_ > Life::kClosing && !has_ended(); }
  bool has_ended() const { return life_ == Life::kEnded; }
  bool is_moving() const { return pause_ == Pause::kMove || pause_ == Pause::kMoveAndRepeat; }
  void touch_output() {
    if (!std::exchange(dirty_, true)) sessions_of(*loop_).flush_later(shared_from_this());
  }

  // Life and channels: session.cc.
  // Returns the loops that have mail because consumers and messages went back to their queues.
  std::set<std::uint16_t> become(Life life);
  // False: no more input is to be handled.
  bool handle_step(protocol::ConnectionStep& step);
  void count(NodeCount which, std::size_t times = 1) const;
  void log_event(std::string_view text) const;
  Channel* find_channel(ChannelId id);
  void channel_opened(ChannelId id);
  void channel_closing(ChannelId id);
  void remove_channel(ChannelId id);
  // Runs when whatever the session has given back is in its queues. `loops`: that have mail of it.
  void fence_returned(const std::set<std::uint16_t>& loops, std::function<void()> then);
  // Runs then() and goes on with the input. False: that session waits for no answer any more.
  static bool take_answer(Loop& loop, ConnectionId id, const std::function<void()>& then);
  void connection_closing();
  void answer_close();
  void connection_failed(const protocol::AmqpError& error);
  // A peer that was sent connection.close has three seconds to answer.
  void linger(Life life, MonotonicMs time = 3000);
  void end(const char* reason);

  // session_login.cc
  void authenticate(const protocol::ConnectionStep& step);
  void open_vhost(const protocol::ConnectionStep& step);
  void update_secret(std::string_view secret);
  // Runs job() on one of the workers, and then() here; input is held meanwhile.
  template <typename Result>
  void ask_worker(Workers& workers, std::function<Result()> job,
                  std::function<void(const Result&)> then);
  // Runs then() after that time; input is held meanwhile.
  void pause_for(MonotonicMs time, const std::function<void()>& then);
  void check_claim(Claim claim);
  void answer_login(const Login& login);
  // Asks the auth service, and handles the step again.
  void learn_right(const RightUnknown& unknown, const protocol::ConnectionStep& step);

  // session_rights.cc
  void check_expiry();
  // Checks the token, or asks the auth service, again if that is due.
  void follow_backend();
  // Replaces the rights, and with them what the auth service has answered.
  void renew_rights();
  // Runs job() on one of the workers, and then() here if the session is still open and has not
  // moved. Input goes on meanwhile.
  template <typename Result>
  void recheck(Workers& workers, std::function<Result()> job,
               std::function<void(Session&, const Result&)> then);
  void recheck_token(std::uint64_t generation);
  void adopt_token(const Identity& holder, std::shared_ptr<const std::string> token,
                   std::uint64_t generation);
  // REQUIRES: `queues` is sorted.
  void cancel_consumers_of(const std::vector<std::string>& queues);

  // session_input.cc
  bool may_read() const;
  // Input cannot be handled now, and not because of the client.
  bool input_waits() const;
  // `may_wait`: a few bytes are only kept, for read_gathered(). False: none came.
  bool read_once(bool may_wait);
  // Handles what has come, once an interval, for as long as pace_ gathers.
  void read_gathered();
  void read_gathered_later();
  void hear_input(bool hear);
  // Handles the complete frames, and has input_ keep the rest.
  void handle_input(std::string_view input);
  // False: nothing was taken.
  bool take_whole_publish(std::string_view* input);
  // Handles input that has waited; later: from the loop, for callers in the middle of something.
  void go_on();
  void go_on_later();
  bool passes_gate(std::string_view input);
  void tell_of_alarm();
  // Closes the connection if its user has too many channels for another one.
  void check_channel_limit(ChannelId channel);
  static void resume_fan_out(Loop& loop, ConnectionId id);

  // session_output.cc
  // False: not of a channel's last publish, if that has just come.
  void write_confirms(bool all = true);
  // Does nothing while the socket or the journal is waited for. False: the connection is lost.
  bool try_write();
  void write_early();
  void write_output();

  // session_timers.cc
  void check_ack_timeouts();

  // session_move.cc
  bool is_quiet() const;
  void try_move();
  void arrive(Loop& loop);

  Loop* loop_;
  const ConnectionId id_;
  const std::unique_ptr<Transport> transport_;
  const std::shared_ptr<const RuntimeSettings> settings_;
  Life life_ = Life::kHandshake;
  Pause pause_ = Pause::kNone;
  bool dirty_ = false;  // flush() is to come
  bool interrupted_ = false;
  Client client_;
  std::shared_ptr<const VhostView> vhost_;

  // The way of a frame.
  ReadPace pace_;
  SocketInput input_;
  PublishGate gate_;
  protocol::ConnectionFsm fsm_;
  protocol::ConnectionStep step_;  // reused from frame to frame
  boost::unordered_flat_map<std::uint16_t, std::unique_ptr<Channel>> channels_;
  std::uint32_t next_generation_ = 0;
  std::vector<ChannelAddress> confirming_;
  std::optional<std::vector<CancelMail>> held_notices_;
  ClientOutput output_;
  struct Moved {
    std::uint64_t bytes = 0;
    std::uint64_t times = 0;
  } received_, sent_;
  bool published_since_report_ = false;  // then it is among SessionTally::publishers

  // Queues and other loops.
  std::size_t fanned_out_ = 0;           // entries of queues since input last waited for them
  std::uint64_t in_flight_bytes_ = 0;    // published, and not yet taken by another loop
  std::set<std::uint16_t> returned_to_;  // deliveries, since the last channel was closed
  int moves_ = 0;
  std::uint16_t move_to_ = 0;

  // Times.
  const MonotonicMs created_at_ = loop_->now();
  MonotonicMs deadline_;  // of the handshake, or of lingering
  MonotonicMs last_read_;
  MonotonicMs last_write_;
  MonotonicMs ack_timer_at_ = 0;  // 0: it does not run
};

template <typename Result, typename Question, typename Then, typename Orphan>
void Session::ask(std::uint16_t to, Question question, Then then, Orphan orphan) {
  loop_->assert_home();
  hold_input();
  const auto back = [id = id_, then, orphan](Loop& here, const Result& result) {
    if (!take_answer(here, id, [&] { then(result); })) orphan(here, result);
  };
  if (to != loop_->index()) return server::ask<Result>(*loop_, to, question, back);
  // While this function runs, its caller goes on with the input by itself.
  const auto at_once = std::make_shared<bool>(true);
  question(*loop_, [this, at_once, to, then, back](Loop& from, Result result) {
    if (!*at_once) return reply_to<Result>(to, back)(from, std::move(result));
    pause_ = Pause::kNone;
    then(result);
  });
  *at_once = false;
}

}  // namespace leveret::server
