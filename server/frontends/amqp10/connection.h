#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "server/core/clients/socket/socket_connection.h"
#include "server/frontends/amqp10/errors.h"
#include "server/frontends/amqp10/handshake.h"

namespace leveret::server::amqp10 {

class Session;
class Transactions;

// One AMQP 1.0 connection. It cuts the input into frames, and passes them to its Handshake or to
// one of its sessions.
//
// Used on the connection's loop; see Connection.
class Amqp10Connection final : public SocketConnection {
 public:
  explicit Amqp10Connection(const Predecessor& predecessor);
  ~Amqp10Connection() override;

  void close_by_server(const protocol::AmqpError& error) override;
  void on_tick() override;
  void on_alarm_changed() override;
  void describe_handshake(ConnectionState* state) const override;
  std::optional<ConnectionState> report() override;
  void describe(ClientDetails* details) override;
  std::vector<ConsumerState> consumers() const override;
  ClientConsumers* consumers_of(const ChannelAddress& address) override;
  void on_consumer_cancelled(const CancelMail& mail) override;
  void on_ack_timeout(ChannelId channel, const OverdueDelivery& overdue) override;
  bool has_reply_address(const ChannelAddress& address, std::string_view reply_name) const override;
  bool on_direct_reply(const ChannelAddress& address, const queue::MessageRef& message) override;

  // For its sessions and links.

  const Agreement& agreement() const { return handshake_.agreement(); }
  // By channel. Not all of them are active.
  const std::map<std::uint16_t, std::unique_ptr<Session>>& sessions() const { return sessions_; }
  // Null: the session is gone, even if a later one has its channel.
  Session* find_session(const ChannelAddress& address) const;
  void remove_session(std::uint16_t channel);
  // They are made at the first use.
  Transactions& transactions();
  bool has_transactions() const { return transactions_ != nullptr; }
  // Closes the connection at once. REQUIRES: no queue is in the middle of a command.
  void fail(const Error& error);
  // Ends each session that has a link whose check_access() fails. May throw PermissionUnknown.
  void check_access_of_links();

  // A connection waits for one answer at a time. So work that no frame has caused, and that may
  // hold the input back, is deferred. Such steps run in order, before the next frame, and only
  // while the connection is open.
  void defer(std::function<void()> step);
  // Moves an idle connection to that loop, and then runs the step, whether it has moved or not.
  void move_then(std::uint16_t to, const std::function<void()>& step);
  // Holds the input back until the outcomes of all messages so far are sent, or the disk is full.
  void after_outcomes(const std::function<void()>& step);

  // False: the performative is invalid, and the connection has failed.
  template <typename Performative>
  bool decode(const wire::Value& value, Performative* out) {
    std::string_view field;
    if (wire::decode(value, out, &field)) return true;
    fail_to_decode(value, field);
    return false;
  }
  // A frame that exceeds the client's frame size closes the connection.
  template <typename Performative>
  void write(std::uint16_t channel, const Performative& performative) {
    const std::size_t start = output_.buffer().size();
    wire::write_frame(output_.buffer(), channel, performative);
    finish_frame(start);
  }
  // A view of the error, whose description is short enough for the client's frames.
  std::optional<wire::Error> to_wire(const MaybeError& error) const;
  // The client reads more slowly than the broker sends.
  bool is_output_full() const { return output_.is_full(); }
  void schedule_heartbeat();

  // For incoming links.

  // Calls IncomingLink::review_credit() of all links before the output is written.
  void review_credit_soon();
  // Whether alarms and rate limits allow more credit.
  bool may_grant_credit();
  // For a frame of a message that has credit, and for a message without. False: it has to wait.
  bool admits_promised(std::size_t bytes, bool begins_message);
  bool admits_unpromised() { return passes_throttle(client().throttle().admit_message()); }
  // Transfers have arrived that their links have not seen yet.
  bool has_parked_transfers() const { return !parked_.empty(); }
  std::uint64_t incomplete_bytes() const override { return incomplete_bytes_; }
  void set_incomplete_bytes(std::uint64_t bytes) { incomplete_bytes_ = bytes; }

 private:
  std::string_view handle_input(std::string_view input) override;
  std::size_t missing_bytes(std::string_view rest) const override;
  // These two return false if nothing more can be handled now.
  bool take_next(std::string_view* input);
  bool on_frame(const wire::Frame& frame);
  std::string_view await_close(std::string_view input);
  void on_begin(std::uint16_t channel, const wire::Value& performative);
  void on_close(const wire::Value& performative);
  void fail_to_decode(const wire::Value& value, std::string_view field);
  void finish_frame(std::size_t start);
  void run_deferred();
  void review_credit();
  void write_outcomes();
  bool awaits_outcomes() const;
  bool has_consumers() const;
  // In bytes, for all connections together.
  std::uint64_t alarm_budget() const;

  // See parked_transfers.cc. The first two return false if nothing more can be handled now.
  bool take_or_park(const wire::Frame& frame, std::string_view bytes);
  bool replay_parked();
  bool may_park(const wire::Value& performative, std::size_t bytes) const;

  void go_on() override;
  void release_messages(LoopSet* loops) override;
  void on_publish_outcome(const PublishedMail& mail) override;
  void write_collected() override;
  // The client notices only that it has no credit.
  void send_blocked(bool /*blocked*/, const std::string& /*reason*/) override {}
  MonotonicMs heartbeat_interval_ms() const override { return agreement().broker_idle_timeout_ms; }
  void send_heartbeat() override;
  void on_heartbeats_missed() override;
  bool keeps_others_waiting() const override {
    return agreement().is_sole_connection || !can_move();
  }
  bool can_move() const override;
  void on_leaving_loop() override;
  void on_joined_loop() override;

  Handshake handshake_{*this};
  std::map<std::uint16_t, std::unique_ptr<Session>> sessions_;
  std::unique_ptr<Transactions> transactions_;
  std::list<std::function<void()>> deferred_;
  TimerId heartbeat_timer_;
  AlarmInputShare taken_in_alarm_;
  std::list<std::string> parked_;  // complete frames
  ParkedInputShare parked_memory_;
  std::uint64_t incomplete_bytes_ = 0;
  std::uint64_t reviewed_routes_ = 0;  // their version at the last tick
  std::uint32_t last_generation_ = 0;
  bool is_credit_due_ = false;
  bool withholds_credit_ = false;
  bool is_flushing_ = false;
  bool is_close_orderly_ = false;
  bool has_dropped_frame_ = false;
};

}  // namespace leveret::server::amqp10
