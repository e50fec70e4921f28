#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/mqtt/decoder.h"
#include "server/core/clients/consume/client_consumers.h"
#include "server/core/clients/publish/incoming_publish.h"
#include "server/core/clients/socket/socket_connection.h"
#include "server/frontends/mqtt/client_protocol.h"
#include "server/frontends/mqtt/outbound.h"
#include "server/frontends/mqtt/sessions/session_queue.h"
#include "server/frontends/mqtt/subscriptions.h"

namespace leveret::server::mqtt {

class ConnectSteps;
class Inbound;
class Ledger;
struct StoredWill;
struct Will;

// What CONNECT and CONNACK have agreed on.
struct Agreement {
  wire::Version version = wire::Version::k311;
  TopicStyle style;
  bool is_stored = false;        // the session is durable, even if expiry_s is 0
  bool is_bridge = false;        // see wire::Connect
  bool has_bridge_will = false;  // the only sign of a bridge that uses MQTT 5
  bool clean_start = false;
  std::uint16_t keep_alive_s = 0;
  std::uint16_t send_quota = 0;   // unfinished deliveries
  std::uint16_t aliases_max = 0;  // for deliveries
  std::uint32_t expiry_s = 0;
  std::uint32_t packet_max = UINT32_MAX;  // that the client takes, in bytes
};

// kDraining: another connection has the session, and this one only publishes its waiting input.
enum class Stage : std::uint8_t { kNew, kConnecting, kConnected, kDraining, kClosing };

// What ConnectSteps sets up for its connection.
struct SessionState {
  Stage stage = Stage::kNew;
  bool has_client_id = false;   // in this loop's ClientIds
  bool is_in_takeover = false;  // it drains, or may have to wait for a connection that does
  Agreement agreed;
  std::unique_ptr<Ledger> ledger;
  std::unique_ptr<Will> will;
};

// One MQTT client. This class cuts the input into packets, ends the connection, and delegates:
//
//   ConnectSteps    CONNECT: login, takeover, and opening the session
//   Inbound         PUBLISH and PUBREL from the client
//   Subscriptions   SUBSCRIBE and UNSUBSCRIBE, and the consumers of the session
//   Outbound        deliveries and their acknowledgements
//   Ledger          the stored state of QoS 2
//
// Home loop: after the login, that of its client id; see loop_of_affinity().
class MqttConnection final : public SocketConnection {
 public:
  MqttConnection(Loop& loop, ConnectionId id, std::unique_ptr<Transport> transport);
  ~MqttConnection() override;

  void close_by_server(const protocol::AmqpError& error) override;
  void describe_handshake(ConnectionState* state) const override;
  std::optional<ConnectionState> report() override;
  void describe(ClientDetails* details) override;
  std::vector<ConsumerState> consumers() const override { return channel_.states(); }
  ClientConsumers* consumers_of(const ChannelAddress& /*channel*/) override { return &channel_; }
  void on_consumer_cancelled(const CancelMail& mail) override;

  // For the classes to which it delegates.

  const config::MqttSettings& options() const { return settings().mqtt; }
  const Agreement& agreed() const { return state_.agreed; }
  const ClientProtocol& client_protocol() const {
    return client_protocol_of(state_.agreed.version);
  }
  const std::string& client_id() const { return client().client_id(); }
  SessionPlace place() const { return {options().exchange, state_.agreed.style, client_id()}; }
  // The API and the metrics find message rates and consumers on channels, so there is one.
  ClientConsumers& channel() { return channel_; }
  // A topic without subscribers is normal in MQTT.
  PublisherTerms publisher_terms() const {
    return {.channel = ChannelId(1), .protocol = &client_protocol(), .expects_unroutable = true};
  }
  // In bytes, after the login.
  std::uint32_t packet_max() const;
  Subscriptions& subscriptions() { return subscriptions_; }
  Outbound& outbound() { return outbound_; }
  Inbound& inbound();
  // Null: the session is not stored, or has not used QoS 2.
  Ledger* ledger() const { return state_.ledger.get(); }

  // Tells the client why, as far as its version allows, and closes the socket. Not for the middle
  // of a queue's command.
  void fail(Reason reason, std::string_view text);
  // Runs task() soon, unless the connection has ended by then.
  void later(std::function<void()> task);
  // For PermissionRetry::give_up. It is empty after CONNACK, because requests then wait.
  std::function<void()> refusal_for_outage();
  // Asks the control loop. The session's fields of `change` are filled in here.
  void change_definitions(SessionChange change, Callback<SessionQueues> then);
  // Returns a function that runs then() if the connection is still open. For this loop only.
  template <typename Then>
  auto if_open(Then then) {
    return [&here = loop(), connection_id = id(), then](auto&&... arguments) {
      const Connection* self = connections_of(here).find(connection_id);
      if (self != nullptr && self->is_open()) then(std::forward<decltype(arguments)>(arguments)...);
    };
  }

  // True: there is no fault. Otherwise the connection has ended.
  bool accepts(const wire::Fault& fault);
  // Another connection has claimed the client id. This one ends, or begins to drain.
  void yield_client_id();
  // REQUIRES: the client has a will.
  StoredWill will_to_store() const;

 private:
  std::string_view handle_input(std::string_view input) override;
  bool looks_ahead() const override {
    return state_.stage == Stage::kConnected || state_.stage == Stage::kDraining;
  }
  std::size_t look_ahead(Buffer& input, std::size_t from) override;
  // The first consumer is that of the client's own session, and any other one that of a group.
  bool keeps_others_waiting() const override { return channel_.all().size() > 1; }
  void on_publish_outcome(const PublishedMail& mail) override;
  void write_collected() override;
  void settle_written() override { outbound_.settle_finished(); }
  void send_blocked(bool /*blocked*/, const std::string& /*reason*/) override {}
  MonotonicMs heartbeat_interval_ms() const override;
  void send_heartbeat() override;
  void on_heartbeats_missed() override;
  bool can_move() const override { return state_.stage == Stage::kConnecting; }
  void on_leaving_loop() override {}
  void on_joined_loop() override;
  void release_messages(LoopSet* loops) override;

  // Checks what the fixed header shows. False: the packet has to wait, or has been refused.
  bool admits(const wire::Frame& frame, std::size_t received);
  // These two return false if the packet has to be handled again later.
  bool handle_packet(const wire::Frame& frame);
  bool publish_after_takeover(const wire::Publish& publish);
  // A draining connection skips each request that needs the session.
  void skip_request();
  void on_disconnect(const wire::Disconnect& disconnect);
  bool discards_will(const wire::Frame& frame) const;
  void begin_draining();
  // Gives up the consumers, the ledger and the will.
  void leave_session(LoopSet* loops);

  SessionState state_;
  bool has_left_session_ = false;
  bool has_skipped_request_ = false;
  ClientConsumers channel_{*this, ChannelId(1)};
  Subscriptions subscriptions_{*this};
  Outbound outbound_{*this};
  // An idle connection has none of these, unless it has published.
  std::unique_ptr<ConnectSteps> connect_;
  std::unique_ptr<Inbound> inbound_;
};

}  // namespace leveret::server::mqtt
