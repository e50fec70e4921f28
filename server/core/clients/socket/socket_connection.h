#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string_view>
#include <utility>
#include <vector>

#include "server/core/clients/connection.h"
#include "server/core/clients/socket/client_output.h"
#include "server/core/clients/socket/input_hold.h"
#include "server/core/clients/socket/large_input.h"
#include "server/core/clients/socket/socket_reader.h"
#include "server/core/clients/socket/socket_watchdog.h"
#include "server/core/clients/socket/waiting_input.h"
#include "server/core/queues/delivery/receiver.h"

namespace leveret::server {

// A connection over a byte stream. It writes the output, applies backpressure in both directions,
// and moves to the loop of the queues that it uses. Its SocketReader reads, and its SocketWatchdog
// enforces the timeouts. A protocol derives from it, parses the input in handle_input() and adds
// its answers to output(). Input that has arrived is handled even if the client has hung up, within
// the limits of WaitingInput.
//
// Home loop: see Connection.
class SocketConnection : public Connection {
 public:
  SocketConnection(Loop& loop, ConnectionId id, ConnectionKind kind,
                   std::unique_ptr<Transport> transport);
  // For the successor in hand_over(), which gets the same id and socket.
  struct Predecessor {
    const SocketConnection& connection;
  };
  explicit SocketConnection(const Predecessor& predecessor);

  const Peer& peer() const final { return transport_->peer(); }
  bool is_interrupted() const final {
    return Connection::is_interrupted() || transport_->lost_with_its_node();
  }
  // Begins to read. The handshake timeout runs from the construction.
  void start() final;
  bool waits_to_write() const { return output_.waits_for_socket(); }
  void resume_reading() final { reader_.resume(); }
  void flush() final;
  void on_tick() override;
  void extend_deadlines(MonotonicMs time) final { watchdog_.extend_deadlines(time); }
  void on_alarm_changed() override;
  void on_published(const PublishedMail& mail) final;
  bool on_delivery(const DeliverMail& mail) final;
  bool has_publishes_under_way() const final {
    return in_flight_bytes_ > 0 || reader_.pace().awaits_outcomes();
  }
  void mark_output() final { output_mark_ = sent_.bytes + output_.size(); }
  void stop_lingering() override {
    if (lingers()) end("closed by the server");
  }
  std::uint64_t unread_output_bytes() const override { return output_.size(); }
  std::uint64_t undelivered_bytes() const final;
  void end_if_unsent() final;

  // Closes the socket and ends the connection. `reason` is for the log.
  void end(const char* reason);
  // As end(), but the socket stays open until the result is called on this loop, or destroyed.
  // REQUIRES: the connection has not ended.
  std::function<void()> end_and_close_later(const char* reason);
  // The client has closed its side, perhaps behind unread input. This costs a system call.
  bool has_hung_up() const;
  // The client has sent little more than it was sent, or less.
  bool mostly_receives() const { return received_.bytes <= sent_.bytes + sent_.bytes / 4; }
  WaitingInput& waiting_input() { return waiting_input_; }
  // Lets the kernel probe a client that has been silent for `idle_s`. The connection is lost if no
  // answer comes within about half of that time.
  void enable_tcp_keep_alive(int idle_s);
  // Enters a phase in which the socket stays open until the client closes it, or `time` has passed.
  void linger(Phase phase, MonotonicMs time = 3000);
  void log_event(std::string_view text) const;

  // Output.

  OutputQueue& output() { return output_.queue(); }
  // Each message that its queue has settled, and each direct reply, is added here as soon as it is
  // in output(). If the socket never takes all of it, it is requeued or counted as lost.
  UnsentDeliveries& unsent() { return output_.unsent(); }
  // Something was added to output(). It is written at the end of the loop iteration.
  void touch_output() {
    if (!dirty_) flush_later();
  }
  // As touch_output(), for a reply that may be large.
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
  // As note_delivery(), for a direct reply or a returned message.
  void note_reply(std::size_t size_before);
  void note_adds_replies() final { adds_replies_ = true; }
  // The broker has ended a channel or the connection. The client learns that only when its
  // auto-delete
  // and exclusive queues are out of the routes, or after a second.
  void hold_output_for_deletions();
  // What was added last must not leave before the journal records of this iteration are written.
  void note_reliance() { output_.rely_on_journal(true); }
  // For a consumer of this loop that has just got a message: whether it can have another.
  Receiver::Taken after_delivery(const QueueId& queue, ConsumerId consumer) {
    if (!output_.is_full()) return Receiver::Taken::kYes;
    output_.remember_paused(queue, consumer);
    return Receiver::Taken::kLast;
  }

  // What the protocol has found in the input. These decide how fast more of it is read.

  // A complete message has come. As a call, this would cost the fast path two percent.
  [[gnu::always_inline]] void note_publish(std::uint64_t body_bytes) {
    reader_.pace().count();
    ConnectionCounters& counters = connections_of(*loop_).counters();
    counters.totals.sizes.add(body_bytes);
    if (!published_since_report_) [[unlikely]] {
      published_since_report_ = true;
      counters.publishers.push_back(id());
    }
    if (client().throttle().count(body_bytes)) report_alarm();
  }
  // An ack, nack or reject has come, and leaves so many deliveries unsettled. `spare`: how many
  // more the prefetch limit allowed even without it.
  void note_settlement(std::size_t unacked, std::size_t spare = 0) {
    reader_.pace().count_settlement(unacked, spare);
  }
  // A message was given to its queues.
  void note_published(const Published& published) {
    in_flight_bytes_ += published.bytes_under_way;
    if (published.outcomes > 0) reader_.pace().await_outcomes(published.outcomes, published.lag);
    if (published.lag != Lag::kNone) note_lag(published.lag);
  }
  // A publish goes to so many queues. One read may bring thousands of such messages, whose entries
  // would fill the memory before the loop checks it. So input pauses after many of them.
  void note_fan_out(std::size_t queues);
  // Moves an idle connection to another loop, so that its messages need not pass between threads.
  // True: it will move, and handles no further input until then. With `repeat_request`, the request
  // that is being handled now is handled again there. False: it stays.
  bool move_towards(std::uint16_t loop, bool repeat_request);

  // A message of at least LargeInput::kBytesMin is complete.
  void end_large_input() { large_input_.reset(); }

  // The way of the input from the SocketReader to handle_input().

  SocketReader& reader() { return reader_; }
  ClientOutput& client_output() { return output_; }
  bool may_read() const;
  // Input cannot be handled now, and not because of the client.
  bool input_waits() const { return input_hold() != InputHold::kNone; }
  InputHold input_hold() const;
  void count_received(std::size_t bytes);
  void process(std::string_view input);
  void go_on() override;
  // False if the client has closed its socket while its requests wait. Its kernel would answer a
  // heartbeat with a reset, which discards those requests.
  bool takes_heartbeat() const { return output_.empty() && !(input_waits() && has_hung_up()); }
  bool replies_exceed_budget() const;

  // What a protocol tells its WaitingInput and its SocketWatchdog.

  // For a protocol with requests that must not wait for an alarm. look_ahead() gets the input that
  // waits, and may handle and remove requests from the offset `from` on. It returns the offset of
  // the first request that it has not seen completely. It must not end the connection.
  virtual bool looks_ahead() const { return false; }
  virtual std::size_t look_ahead(Buffer& /*input*/, std::size_t from) { return from; }
  // Whether other clients may be waiting for messages that this connection has, or would get.
  virtual bool keeps_others_waiting() const { return !can_move(); }
  // The announced size of the messages that the protocol is still assembling from its frames.
  virtual std::uint64_t incomplete_bytes() const { return 0; }
  // 0: the protocol has agreed on no heartbeats.
  virtual MonotonicMs heartbeat_interval_ms() const = 0;
  virtual void send_heartbeat() = 0;
  // The client has been silent for too long. This must end the connection.
  virtual void on_heartbeats_missed();

 protected:
  // Handles the complete requests at the start of `input` for as long as accepts_requests(), and
  // returns the rest.
  virtual std::string_view handle_input(std::string_view input) = 0;
  // How many bytes the request at the start of `rest` still lacks. 0: none, or it is not known.
  virtual std::size_t missing_bytes(std::string_view /*rest*/) const { return 0; }
  // One of the outcomes of a numbered publish has come.
  virtual void on_publish_outcome(const PublishedMail& mail) = 0;
  // Adds what was collected during the loop iteration to output(), such as confirms.
  virtual void write_collected() = 0;
  // For a protocol that acknowledges messages itself: does so for all that output() has got.
  virtual void settle_written() {}
  // For a protocol with Receiver::relay(); see UnsentDeliveries::ReadRelayed.
  virtual queue::MessageRef read_relayed(std::string_view* /*bytes*/) const { return nullptr; }
  // An alarm has begun or ended, and this client publishes.
  virtual void send_blocked(bool blocked, const std::string& reason) = 0;
  // No other loop knows of this connection: it has no consumers and nothing unsettled.
  virtual bool can_move() const = 0;
  virtual void on_leaving_loop() = 0;
  virtual void on_joined_loop() = 0;

  // For a client whose first bytes, `input`, ask for another protocol. This connection ends without
  // a trace, and the successor handles those bytes. REQUIRES: nothing has been written.
  void hand_over(const std::shared_ptr<SocketConnection>& successor, std::string_view input);
  bool accepts_requests() { return !is_paused() && !has_ended() && !output_.holds_request(); }
  // Acts on the throttle's verdict about the next request. False: the request has to wait.
  bool passes_throttle(PublishThrottle::Verdict verdict);
  // The fields that do not depend on the protocol.
  ConnectionState report_common();

  ClientOutput output_;

 private:
  struct Transferred {
    std::uint64_t bytes = 0;
    std::uint64_t times = 0;
  };

  void watch_socket();
  void on_ready(Socket::Ready what);
  void end_without_closing(const char* reason);
  void end_if_hung_up() final;
  void review_large_input();
  void note_lag(Lag lag);
  void report_alarm();
  static void resume_fan_out(Loop& loop, ConnectionId id);

  // Does nothing while the socket or the journal is waited for. False: the connection is lost.
  bool try_write();
  void flush_later();
  void drop_output();
  void write_early();
  void write_output();
  void account_output();

  bool is_moving() const { return is_paused(Pause::kMove); }
  bool is_idle() const { return is_open() && !client().throttle().is_blocked() && can_move(); }
  void try_move();
  void arrive(Loop& loop);

  const std::shared_ptr<Transport> transport_;
  SocketReader reader_;
  SocketWatchdog watchdog_{*this};
  WaitingInput waiting_input_{*this};
  Transferred received_, sent_;
  std::uint64_t output_mark_ = 0;
  bool dirty_ = false;                   // flush() is to come
  bool published_since_report_ = false;  // then it is among ConnectionCounters::publishers
  bool fills_backlog_ = false;           // its last input has met Lag::kUnconsumed
  bool adds_replies_ = false;            // its last input has led to note_adds_replies()
  bool is_congested_ = false;            // it counts in ClientContext::congestion()
  std::size_t fanned_out_ = 0;           // queue entries since input last paused for them
  std::unique_ptr<LargeInput> large_input_;
  std::uint64_t input_reviewed_at_ = 0;  // in bytes received
  std::uint64_t in_flight_bytes_ = 0;    // published, and not yet taken by another loop
  int output_holds_ = 0;
  int moves_ = 0;
  std::uint16_t move_to_ = 0;
};

}  // namespace leveret::server
