#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include <boost/unordered/unordered_flat_map.hpp>

#include "config/access.h"
#include "protocol/amqp_error.h"
#include "protocol/connection_fsm.h"
#include "protocol/methods.h"
#include "server/amqp/channel.h"
#include "server/amqp/runtime_settings.h"
#include "server/loop/loop.h"
#include "server/loop/mail.h"
#include "server/loop/socket_events.h"
#include "server/net/output_queue.h"
#include "server/net/transport.h"
#include "server/queues/queue_host.h"

namespace leveret::server {

class Control;
class PublishAccount;

// One client connection: moves bytes between the transport and the protocol's state machine and
// hands what came in to channels.
//
// Home loop: the one it was accepted on, or moved to. Frames are handled in order: while an answer
// of another loop or of the control loop is awaited, nothing more is read from the input.
// Lifetime: the loop's session table, and tasks that hold it.
class Session : public std::enable_shared_from_this<Session> {
 public:
  Session(Loop& loop, ConnectionId id, Transport transport);
  ~Session();

  // Begins to read; the handshake's time runs from here.
  void start();
  // What SocketEvents tell of its socket.
  void on_event(const SocketEvents::Event& event);
  // Writes connection.close and ends once the peer has answered or a few seconds have passed.
  void close_by_server(const protocol::AmqpError& error);

  ConnectionId id() const { return id_; }
  const std::string& name() const { return transport_.name(); }
  const std::string& user() const { return user_; }
  Loop& loop() { return *loop_; }
  VhostView* vhost() const { return vhost_; }
  const std::string& vhost_name() const { return vhost_->name; }
  const config::VhostAccess* access() const { return access_.get(); }
  bool user_may_impersonate() const { return may_impersonate_; }
  const RuntimeSettings& settings() const { return *settings_; }
  std::uint32_t frame_max() const { return fsm_.frame_max(); }
  bool client_capability(std::string_view name) const { return fsm_.client_capability(name); }

  // Output waits until the socket takes more.
  bool waits_to_write() const { return writing_; }

  // Called by the loop.
  void flush();
  void on_tick();
  // The loop could not hear the client for so long, which is not to count as its silence.
  void excuse(MonotonicMs time);
  void on_alarm_changed();
  void refresh_access();
  // The loop's publish accounts are other ones now.
  void refresh_publish_accounts();
  // A publish that waited for its rate limit may come.
  void tokens_back();
  void on_published(const PublishedMail& mail);
  // False: the channel or consumer is gone.
  bool on_remote_delivery(DeliverMail& mail);
  // A delivery is on its way back to that loop.
  void note_returned(std::uint16_t loop) { returned_to_.insert(loop); }
  void on_consumer_cancelled(const ChannelAddress& to, ConsumerKey key);
  // Until it is false again the client is told of no cancelled consumer: clients that wait for an
  // answer take such a notice for a failure.
  void hold_cancel_notices(bool hold);
  bool set_dirty() { return !std::exchange(dirty_, true); }

  // Called by channels and methods.
  OutputQueue& output() { return output_; }
  template <typename Method>
  void write(ChannelId channel, const Method& method) {
    protocol::write_method(output_.buffer(), channel, method);
    loop_->mark_dirty(*this);
  }
  void touch_output() { loop_->mark_dirty(*this); }
  // What was put out last must not leave before the records of this turn are written.
  void note_reliance() { relies_on_journal_ = true; }
  // Too much output waits for this connection: consumers are not fed.
  bool output_full() const { return output_full_; }
  void note_output();
  // The same for what the client has not asked for at that moment: messages, and confirms that go
  // before them. `size_before`: that of output() without them.
  void note_delivery(std::size_t size_before) {
    unasked_output_ += output_.size() - size_before;
    note_output();
  }
  // The consumer is to be resumed once output has drained.
  void remember_paused(const QueueId& queue, ConsumerId consumer);
  // The channel has confirms to write at the end of the turn.
  void mark_confirms(Channel& channel);
  // Closes the channel or the connection, as error.scope says, with the ids of the method at fault.
  void fail(ChannelId channel, protocol::AmqpError error);
  Channel* find_channel(ChannelId id);
  // A publish came in: the connection is subject to connection.blocked from now on, and its user
  // and vhost have used up so much of their rate limits.
  void note_publish(std::uint64_t body_bytes) {
    if (gated_ || !published_) [[unlikely]]
      count_publish(body_bytes);
  }
  // Channels are to look for overdue acknowledgements after that time, if not before.
  void watch_acks(MonotonicMs interval_ms);
  // What kept it from being read may have gone.
  void resume_reading() {
    if (!ended_) wait_readable();
  }
  // It published to a queue whose consumers are behind. Less of it is read at a time meanwhile: the
  // shorter a turn, the sooner they get more. `quick`: they could keep up if it gave them the time.
  void note_lag(bool quick) {
    lags_ = true;
    lags_behind_quick_ = quick;
  }
  // A publish goes to so many queues. One read may bring thousands of such messages, whose entries
  // would fill the memory before the loop looks at it: after many, input waits for that look.
  void note_fan_out(std::size_t queues);
  // Bytes published to queues of other loops and not yet taken there.
  void add_in_flight(std::uint64_t bytes) { in_flight_bytes_ += bytes; }

  // A quiet session (no consumers, nothing unsettled) that uses queues of another loop moves there.
  // True: it will, and no further input is handled until it has; with repeat_method the method that
  // is being handled now is handled again there. False: it stays.
  bool move_towards(std::uint16_t loop, bool repeat_method);

  // Nothing more of the input is handled until release_input().
  void hold_input() { awaiting_ = true; }
  void release_input();

  // Runs ask(Control&, reply) on the control loop and then(result) here; in between, no further
  // input is handled. reply takes the loop it is called on and the result.
  template <typename Result>
  using Reply = std::function<void(Loop&, Result)>;
  template <typename Result, typename Ask, typename Then>
  void ask_control(Ask ask, Then then);

  // Runs fn(QueueHost*) on the queue's home loop (null: the queue is gone) and then(result) here.
  // On this loop both run at once.
  template <typename Fn, typename Then>
  void ask_queue(const QueueId& queue, Fn fn, Then then);
  // The same with fn(QueueHost*, reply), which calls reply(result) on the queue's loop, at once or
  // later. orphan(loop, result) runs in place of then(result) on this loop if the session is gone
  // by then.
  template <typename Result, typename Fn, typename Then, typename Orphan>
  void await_queue(const QueueId& queue, Fn fn, Then then, Orphan orphan);
  // Runs fn(Loop&) on that loop and then(result) here.
  template <typename Fn, typename Then>
  void ask_loop(std::uint16_t to, Fn fn, Then then);
  // then() runs here after everything sent to these loops so far was handled there, dead letters
  // that it caused included.
  void fence(const std::set<std::uint16_t>& loops, std::function<void()> then);

 private:
  // A peer that was sent connection.close has this long to answer.
  static constexpr MonotonicMs kLingerMs = 3000;

  void wait_readable();
  void on_readable();
  bool read_once();
  // Handles complete frames of `input`; returns what is left.
  std::string_view handle_input(std::string_view input);
  // whole_publish.cc; false: nothing was taken.
  bool take_whole_publish(std::string_view* input);
  void handle_pending();
  // False: stop handling input.
  bool handle_step(protocol::ConnectionStep& step);
  bool may_read() const;
  // It cannot be handled now, and not because of the client.
  bool input_waits() const;
  // So much waits for the client that its requests do, too.
  bool replies_wait() const;
  std::size_t read_most() const;
  void answered();

  // session_gate.cc: what holds a publish back, and everything behind it.
  // False: nothing of the input may be handled now.
  bool passes_gate(std::string_view input);
  bool may_publish();
  bool may_take_content(std::string_view input);
  static void resume_fan_out(Loop& loop, ConnectionId id);
  bool hold_publish();
  // Closes the connection if its user has too many channels for another one.
  void check_channel_limit(ChannelId channel);
  void count_publish(std::uint64_t body_bytes);
  void update_gate();
  // Handles input that was held, from the loop.
  void handle_held_input();
  void take_content_slowly();

  void authenticate(const protocol::ConnectionStep& step);
  void open_vhost(const protocol::ConnectionStep& step);
  void finish_open();
  void update_secret(const protocol::ConnectionStep& step);
  void channel_opened(ChannelId id);
  void channel_closing(ChannelId id);
  // Runs when whatever the session has given back is in its queues. `loops`: that have mail of it.
  void fence_returned(const std::set<std::uint16_t>& loops, std::function<void()> then);
  void connection_closing();
  void answer_close();
  void connection_failed(const protocol::AmqpError& error);
  void remove_channel(ChannelId id);

  void check_ack_timeouts();
  // False: not of a channel's last publish, if that has just come.
  void write_confirms(bool all = true);
  // False: it has to wait until the journal can be written.
  bool may_write();
  void write_output();
  void output_drained();
  void return_credits();
  // Channels, consumers and exclusive queues go; messages return to their queues. Returns the loops
  // that have mail of it.
  std::set<std::uint16_t> clean_up();
  // The socket stays open for the client to close it, so long at most.
  void start_linger(MonotonicMs time = kLingerMs);
  bool is_quiet() const;
  void try_move();
  // On the new loop.
  void arrive(Loop& loop);
  // The socket is closed and the session leaves its loop.
  void end(const char* reason);

  Loop* loop_;
  const ConnectionId id_;
  Transport transport_;
  std::shared_ptr<const RuntimeSettings> settings_;
  protocol::ConnectionFsm fsm_;
  protocol::ConnectionStep step_;  // reused from frame to frame
  Buffer pending_input_;
  OutputQueue output_;

  std::string user_;
  bool may_impersonate_ = false;
  VhostView* vhost_ = nullptr;
  std::shared_ptr<const config::VhostAccess> access_;
  // Null: no rate limit.
  PublishAccount* user_account_ = nullptr;
  PublishAccount* vhost_account_ = nullptr;
  // Open channels of this user, on all connections; null before connection.open.
  std::shared_ptr<std::atomic<std::int64_t>> user_channels_;
  std::int64_t user_channels_max_ = -1;  // -1: no limit
  boost::unordered_flat_map<std::uint16_t, std::unique_ptr<Channel>> channels_;
  std::uint32_t next_generation_ = 0;
  std::vector<ChannelAddress> confirming_;
  MonotonicMs ack_timer_at_ = 0;  // 0: it does not run
  std::vector<std::pair<QueueId, ConsumerId>> paused_consumers_;
  std::vector<CreditMail> owed_credits_;

  bool registered_ = false;   // control knows this connection
  bool opened_ = false;       // connection.open-ok was sent
  bool awaiting_ = false;     // an answer of another loop is to come
  bool readable_ = false;     // there may be something to read
  bool hung_up_ = false;      // and behind it the end
  bool asked_again_ = false;  // to be told in the next turn that it is readable
  bool reading_ = false;      // it is read as soon as there is something
  bool writing_ = false;      // output waits until the socket takes more
  bool dirty_ = false;
  bool lags_ = false;
  bool lags_behind_quick_ = false;
  bool relies_on_journal_ = false;
  bool output_full_ = false;
  bool published_ = false;
  // Each frame that comes is looked at before it is handled: see passes_gate().
  bool gated_ = false;
  bool publish_held_ = false;          // the input begins with a publish that has to wait
  bool requests_held_ = false;         // or with a request, until replies have left
  bool waits_for_tokens_ = false;      // that is in the turn of a PublishAccount
  bool loses_early_confirms_ = false;  // a fault of the client
  bool slowed_logged_ = false;
  bool blocked_sent_ = false;
  bool cleaned_up_ = false;
  bool abandoned_ = false;  // connection.close was sent: answers still under way are for nobody
  bool answered_close_ = false;  // connection.close-ok is the last of the output
  bool ended_ = false;
  bool lingering_ = false;
  bool moving_ = false;
  bool repeat_method_ = false;
  int moves_ = 0;
  std::uint16_t move_to_ = 0;
  std::size_t read_most_ = Loop::kReadBufferBytes;
  std::size_t fanned_out_ = 0;  // entries of queues since input last waited for them
  std::uint64_t in_flight_bytes_ = 0;
  std::int64_t content_taken_ = 0;  // while an alarm is on
  bool holds_cancel_notices_ = false;
  std::vector<std::pair<ChannelAddress, ConsumerKey>> cancel_notices_;
  std::set<std::uint16_t> returned_to_;  // deliveries, since the last channel was closed
  std::size_t unasked_output_ = 0;       // what came of itself, since little waited last
  MonotonicMs started_at_ = 0;
  MonotonicMs last_read_ = 0;
  MonotonicMs last_write_ = 0;
  MonotonicMs linger_until_ = 0;
};

template <typename Result, typename Ask, typename Then>
void Session::ask_control(Ask ask, Then then) {
  awaiting_ = true;
  const std::uint16_t origin = loop_->index();
  Reply<Result> reply = [origin, id = id_, then](Loop& from, Result result) {
    from.send(origin, Task([id, then, result](Loop& back) {
                Session* session = back.find_session(id);
                if (session == nullptr || session->abandoned_) return;
                session->awaiting_ = false;
                then(result);
                session->answered();
              }));
  };
  send_to_control(*loop_, [ask, reply](Control& control) { ask(control, reply); });
}

template <typename Fn, typename Then>
void Session::ask_loop(std::uint16_t to, Fn fn, Then then) {
  if (to == loop_->index()) {
    then(fn(*loop_));
    return;
  }
  awaiting_ = true;
  loop_->send(to, Task([fn, then, origin = loop_->index(), id = id_](Loop& other) {
                auto result = fn(other);
                other.send(origin, Task([id, then, result](Loop& back) {
                             Session* session = back.find_session(id);
                             if (session == nullptr || session->abandoned_) return;
                             session->awaiting_ = false;
                             then(result);
                             session->answered();
                           }));
              }));
}

template <typename Fn, typename Then>
void Session::ask_queue(const QueueId& queue, Fn fn, Then then) {
  ask_loop(
      queue.loop, [queue, fn](Loop& home) { return fn(home.find_queue(queue)); }, then);
}

template <typename Result, typename Fn, typename Then, typename Orphan>
void Session::await_queue(const QueueId& queue, Fn fn, Then then, Orphan orphan) {
  awaiting_ = true;
  const std::uint16_t origin = loop_->index();
  const auto ask = [queue, fn, then, orphan, origin, id = id_](Loop& home, Session* caller) {
    // True while the caller is still in this function: then it goes on handling input by itself.
    const auto at_once = std::make_shared<bool>(caller != nullptr);
    fn(home.find_queue(queue), [&home, caller, at_once, then, orphan, origin, id](Result result) {
      if (*at_once) {
        caller->awaiting_ = false;
        return then(result);
      }
      home.send(origin, Task([id, then, orphan, result](Loop& back) {
                  Session* session = back.find_session(id);
                  if (session == nullptr || session->abandoned_) return orphan(back, result);
                  session->awaiting_ = false;
                  then(result);
                  session->answered();
                }));
    });
    *at_once = false;
  };
  if (queue.loop == origin) return ask(*loop_, this);
  loop_->send(queue.loop, Task([ask](Loop& home) { ask(home, nullptr); }));
}

}  // namespace leveret::server
