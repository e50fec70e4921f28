#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/connection_fsm.h"
#include "protocol/methods.h"
#include "server/core/clients/socket/socket_connection.h"
#include "server/frontends/amqp/channel_table.h"
#include "server/frontends/amqp/handshake.h"

namespace leveret::server {

// An AMQP 0-9-1 connection. It passes its input through the protocol's state machine, and gives
// each frame to its Handshake or to one of its channels.
//
// Home loop: see Connection.
class Session final : public SocketConnection {
 public:
  // `offered_frame_max`: in place of limits.frame_max.
  Session(Loop& loop, ConnectionId id, std::unique_ptr<Transport> transport,
          ConnectionKind kind = ConnectionKind::kClient,
          std::optional<std::uint32_t> offered_frame_max = {});

  std::uint32_t frame_max() const { return fsm_.frame_max(); }
  bool client_capability(std::string_view name) const { return fsm_.client_capability(name); }
  bool is_federation_link() const { return handshake_.is_federation_link(); }
  ChannelTable& channels() { return channels_; }

  template <typename Method>
  void write(ChannelId channel, const Method& method) {
    protocol::write_method(output_.buffer(), channel, method);
    touch_output();
  }
  // Closes the channel or the connection, as error.scope says, with the ids of the method at fault.
  void fail(ChannelId channel, protocol::AmqpError error);

  void close_by_server(const protocol::AmqpError& error) override;
  void describe_handshake(ConnectionState* state) const override;
  std::optional<ConnectionState> report() override;
  std::vector<ConsumerState> consumers() const override { return channels_.consumers(); }
  ClientConsumers* consumers_of(const ChannelAddress& address) override;
  void on_consumer_cancelled(const CancelMail& mail) override { channels_.notify_cancelled(mail); }
  void on_ack_timeout(ChannelId channel, const OverdueDelivery& overdue) override;
  bool has_reply_address(const ChannelAddress& address, std::string_view name) const override;
  bool on_direct_reply(const ChannelAddress& address, const queue::MessageRef& message) override;

 private:
  std::string_view handle_input(std::string_view input) override;
  bool looks_ahead() const override { return client().throttle().looks_for_consumer(); }
  std::size_t look_ahead(Buffer& input, std::size_t from) override;
  std::size_t missing_bytes(std::string_view rest) const override;
  void on_publish_outcome(const PublishedMail& mail) override;
  void write_collected() override { write_confirms(!handshake_.client_drops_early_confirms()); }
  void send_blocked(bool blocked, const std::string& reason) override;
  queue::MessageRef read_relayed(std::string_view* bytes) const override;
  MonotonicMs heartbeat_interval_ms() const override {
    return MonotonicMs{fsm_.heartbeat_s()} * 1000;
  }
  void send_heartbeat() override;
  std::uint64_t incomplete_bytes() const override { return channels_.incomplete_bytes(); }
  bool can_move() const override { return channels_.are_quiet(); }
  void on_leaving_loop() override { channels_.leave_loop(); }
  void on_joined_loop() override { channels_.join_loop(); }
  void release_messages(LoopSet* loops) override { channels_.release_all(loops); }

  // False: the client speaks AMQP 1.0, or that is not clear yet.
  bool keeps_client(std::string_view input);
  bool passes_gate(std::string_view input);
  // Closes the connection if its user has too many channels for another one.
  ErrorResult admit_channel();
  // False: nothing was taken.
  bool take_whole_publish(std::string_view* input);
  // False: no more input is to be handled.
  bool handle_step(protocol::ConnectionStep& step);
  bool dispatch_step(protocol::ConnectionStep& step);
  PermissionRetry plan_retry(const protocol::ConnectionStep& step);
  // For a step about which the auth service gives no answer. False: a refusal could lose messages.
  bool may_refuse_unchecked(const protocol::ConnectionStep& step);
  void refuse_unchecked(const protocol::ConnectionStep& step);
  void close_channel(ChannelId id);
  void answer_close();
  void connection_failed(const protocol::AmqpError& error);
  // False: not the confirm of a channel's last publish, if that has just come.
  void write_confirms(bool all = true);

  protocol::ConnectionFsm fsm_;
  protocol::ConnectionStep step_;  // reused from frame to frame
  Handshake handshake_{*this, fsm_};
  ChannelTable channels_{*this};
  bool has_chosen_protocol_ = false;
};

// Null: the channel is gone, even if there is a later one with its number.
Channel* find_channel(const Loop& loop, const ChannelAddress& address);

}  // namespace leveret::server
