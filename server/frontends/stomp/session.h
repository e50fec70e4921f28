#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/stomp/frame_parser.h"
#include "protocol/stomp/frame_writer.h"
#include "server/core/clients/consume/client_consumers.h"
#include "server/core/clients/outcome_queue.h"
#include "server/core/clients/socket/socket_connection.h"
#include "server/frontends/stomp/common.h"
#include "server/frontends/stomp/deliveries.h"
#include "server/frontends/stomp/handshake.h"
#include "server/frontends/stomp/sender.h"
#include "server/frontends/stomp/subscriptions.h"
#include "server/frontends/stomp/transactions.h"
#include "server/frontends/stomp/used_queues.h"

namespace leveret::server::stomp {

// A receipt also acknowledges all earlier frames, so receipts leave in order.
struct Receipt {
  std::optional<std::string> id = {};  // the header `receipt`
  bool refused = false;
  std::uint32_t messages = 0;  // that it confirms
};

// One STOMP connection. It cuts the input into frames, passes them to its members, and writes
// receipts and errors. To the rest of the broker it is a connection with one channel.
//
// Used on the connection's loop; see Connection.
class StompSession final : public SocketConnection {
 public:
  static constexpr std::uint16_t kChannelNumber = 1;

  StompSession(Loop& home, ConnectionId connection, std::unique_ptr<Transport> transport);

  void close_by_server(const protocol::AmqpError& error) override;
  void describe_handshake(ConnectionState* state) const override;
  std::optional<ConnectionState> report() override;
  void describe(ClientDetails* details) override;
  std::vector<ConsumerState> consumers() const override { return channel_.states(); }
  ClientConsumers* consumers_of(const ChannelAddress& /*channel*/) override { return &channel_; }
  void on_consumer_cancelled(const CancelMail& mail) override;

  // For its members.

  StompHandshake& handshake() { return handshake_; }
  Sender& sender() { return sender_; }
  Subscriptions& subscriptions() { return subscriptions_; }
  Deliveries& deliveries() { return deliveries_; }
  Transactions& transactions() { return transactions_; }
  UsedQueues& used_queues() { return used_queues_; }
  OutcomeQueue<Receipt>& receipts() { return receipts_; }
  ClientConsumers& channel() { return channel_; }
  wire::Version version() const { return handshake_.agreement().version; }

  // The vhost is open. False: ERROR was sent.
  bool open_channel();
  wire::FrameWriter begin_frame(std::string_view command);
  // The header `receipt` of the frame that is being handled.
  const std::optional<std::string>& wanted_receipt() const { return wanted_receipt_; }
  // The frame that is being handled has had its effect. Sends its receipt, if it wants one.
  Handled complete();
  // Gives one outcome to an entry of receipts(), which then waits for `more`.
  void settle_receipt(std::uint64_t number, bool accepted, std::uint32_t more = 0);
  // True: more than `most` receipts are pending, and the input waits for them.
  bool waits_for_receipts(std::size_t most);
  // Sends ERROR for a frame that has had no effect, and goes on with the next one, as RabbitMQ
  // does. A frame of an open transaction is refused instead, because the rest must not be
  // committed.
  Handled skip(const wire::Error& error);
  // Sends ERROR for the frame that is being handled, and closes the connection.
  Handled refuse(const wire::Error& error);
  Handled refuse(const protocol::AmqpError& error);
  // As refuse(), for an error that no frame has caused. `extra` is one more header.
  void close_with(const wire::Error& error, const wire::Header& extra = {});

 private:
  std::string_view handle_input(std::string_view input) override;
  bool looks_ahead() const override { return client().throttle().looks_for_consumer(); }
  std::size_t look_ahead(Buffer& input, std::size_t from) override;
  Handled handle_frame(const wire::Frame& frame);
  Handled dispatch(const wire::Frame& frame);
  Handled disconnect();
  wire::MaybeError note_receipt(const wire::Frame& frame);
  void write_receipts();
  void send_error(const wire::Error& error, const std::optional<std::string>& receipt,
                  const wire::Header& extra);
  void write_error(const wire::Error& error, const std::optional<std::string>& receipt,
                   const wire::Header& extra);
  void linger_briefly(Phase next);
  void schedule_heart_beat();

  void release_messages(LoopSet* loops) override;
  void on_publish_outcome(const PublishedMail& mail) override;
  void write_collected() override;
  // STOMP has no frame for this. The client notices only that it is not read.
  void send_blocked(bool /*blocked*/, const std::string& /*reason*/) override {}
  MonotonicMs heartbeat_interval_ms() const override {
    return handshake_.agreement().receive_interval_ms;
  }
  void send_heartbeat() override;
  bool can_move() const override;
  void on_leaving_loop() override;
  void on_joined_loop() override { schedule_heart_beat(); }

  wire::FrameParser parser_;
  OutcomeQueue<Receipt> receipts_;
  std::optional<std::string> wanted_receipt_;
  // Pause::kOutcomes ends when no more than so many receipts are pending.
  std::size_t resume_at_receipts_ = 0;
  TimerId heart_beat_timer_;
  bool wrote_since_heart_beat_ = false;
  bool has_channel_ = false;
  bool has_skipped_frame_ = false;
  UsedQueues used_queues_;
  ClientConsumers channel_{*this, ChannelId(kChannelNumber)};

  StompHandshake handshake_{*this};
  Sender sender_{*this};
  Subscriptions subscriptions_{*this};
  Deliveries deliveries_{*this};
  Transactions transactions_{*this};
};

// The form in which RabbitMQ passes an AMQP error to a STOMP client: "not_found", for example.
wire::Error to_stomp_error(const protocol::AmqpError& error);

}  // namespace leveret::server::stomp
