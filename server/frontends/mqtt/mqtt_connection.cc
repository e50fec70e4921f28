#include "server/frontends/mqtt/mqtt_connection.h"

#include <algorithm>
#include <cstring>
#include <utility>

#include "protocol/mqtt/encoder.h"
#include "server/core/clients/client_details.h"
#include "server/frontends/mqtt/client_ids.h"
#include "server/frontends/mqtt/connect_steps.h"
#include "server/frontends/mqtt/factory.h"
#include "server/frontends/mqtt/inbound.h"
#include "server/frontends/mqtt/ledger.h"
#include "server/runtime/process/log_area.h"

namespace leveret::server {

void add_mqtt_part(Loop& loop, bool is_clustered) {
  loop.add_part<mqtt::ClientIds>(loop, is_clustered);
}

void restore_mqtt_wills(Loop& control) {
  for (mqtt::StoredWill& found : mqtt::read_stored_wills(control.loops())) {
    const std::uint16_t home = loop_of_affinity(found.owner.client_id, control.loops().count());
    control.send(home, Task([stored = std::move(found)](Loop& loop) mutable {
                   loop.part<mqtt::ClientIds>().restore_will(std::move(stored));
                 }));
  }
}

std::shared_ptr<Connection> make_mqtt_connection(Loop& loop, ConnectionId id,
                                                 std::unique_ptr<Transport> transport) {
  return std::make_shared<mqtt::MqttConnection>(loop, id, std::move(transport));
}

}  // namespace leveret::server

namespace leveret::server::mqtt {

MqttConnection::MqttConnection(Loop& loop, ConnectionId id, std::unique_ptr<Transport> transport)
    : SocketConnection(loop, id, ConnectionKind::kClient, std::move(transport)) {}

MqttConnection::~MqttConnection() = default;

std::uint32_t MqttConnection::packet_max() const {
  loop_->assert_home();
  return static_cast<std::uint32_t>(
      std::min<std::uint64_t>(options().packet_max, settings().limits.max_message_size));
}

Inbound& MqttConnection::inbound() {
  loop_->assert_home();
  if (!inbound_) inbound_ = std::make_unique<Inbound>(*this);
  return *inbound_;
}

// Input.

std::string_view MqttConnection::handle_input(std::string_view input) {
  if (state_.stage == Stage::kConnecting && !is_paused()) connect_->go_on_at_home();
  while (state_.stage != Stage::kConnecting && accepts_requests()) {
    const wire::Frame frame = wire::peek_frame(input);
    if (frame.status == wire::Frame::Status::kNoHeader || !admits(frame, input.size()) ||
        frame.status == wire::Frame::Status::kNoBody) {
      break;
    }
    bool is_handled = false;
    try_with_permissions([&] { is_handled = handle_packet(frame); },
                         [] { return PermissionRetry(); });
    if (!is_handled) break;
    client().throttle().end_packet();
    input.remove_prefix(frame.size);
    if (subscriptions_.has_batch()) subscriptions_.commit_before(wire::peek_frame(input));
  }
  return input;
}

// Answers and removes each PINGREQ. A DISCONNECT stays in the input, but discards the will at once,
// because the connection may end before its turn.
std::size_t MqttConnection::look_ahead(Buffer& input, std::size_t from) {
  std::string_view rest = input.view().substr(from);
  for (wire::Frame frame = wire::peek_frame(rest); frame.status == wire::Frame::Status::kComplete;
       frame = wire::peek_frame(rest)) {
    if (frame.type == wire::PacketType::kDisconnect) {
      if (state_.will && discards_will(frame)) {
        state_.will.reset();
        loop().part<ClientIds>().discard_will({client().vhost_name(), client_id()}, {});
      }
      break;
    }
    if (frame.type == wire::PacketType::kSubscribe && client().throttle().looks_for_consumer())
      client().throttle().gate()->note_consumer_behind(from);
    if (frame.type == wire::PacketType::kPingreq && !wire::decode_ping(frame)) {
      wire::write_pingresp(output().buffer());
      touch_output();
    } else {
      std::memmove(input.data() + from, rest.data(), frame.size);
      from += frame.size;
    }
    rest.remove_prefix(frame.size);
  }
  if (from + rest.size() < input.size()) {
    std::memmove(input.data() + from, rest.data(), rest.size());
    input.truncate(from + rest.size());
  }
  return from;
}

bool MqttConnection::discards_will(const wire::Frame& frame) const {
  wire::Disconnect disconnect;
  return !wire::decode_disconnect(frame, state_.agreed.version, &disconnect) &&
         disconnect.reason == Reason::kSuccess &&
         (state_.agreed.expiry_s != 0 || disconnect.session_expiry_s.value_or(0) == 0);
}

bool MqttConnection::admits(const wire::Frame& frame, std::size_t received) {
  if (frame.status == wire::Frame::Status::kMalformed)
    return accepts({Reason::kMalformedPacket, "a packet's length has more than four bytes"});
  if (state_.stage == Stage::kNew) {
    if (frame.type != wire::PacketType::kConnect)
      return accepts({Reason::kProtocolError, "the first packet is not CONNECT"});
    if (frame.size <= options().packet_max_before_login) return true;
    return accepts({Reason::kPacketTooLarge, "CONNECT exceeds mqtt.packet_max_before_login"});
  }
  if (frame.size > packet_max()) {
    fail(Reason::kPacketTooLarge, fmt::format("a packet of {} bytes exceeds the limit of {} bytes",
                                              frame.size, packet_max()));
    return false;
  }
  return frame.type != wire::PacketType::kPublish ||
         passes_throttle(client().throttle().admit_packet(received));
}

bool MqttConnection::accepts(const wire::Fault& fault) {
  loop_->assert_home();
  if (fault) fail(fault.reason, fault.text);
  return !fault;
}

bool MqttConnection::handle_packet(const wire::Frame& frame) {
  using enum wire::PacketType;
  const wire::Version version = state_.agreed.version;
  if (frame.type == kPublish) {
    wire::Publish publish;
    if (!accepts(wire::decode_publish(frame, version, &publish))) return false;
    return state_.is_in_takeover ? publish_after_takeover(publish) : inbound().on_publish(publish);
  }
  if (state_.stage == Stage::kDraining) [[unlikely]] {
    frame.type == kDisconnect ? end("closed by the client") : skip_request();
    return true;
  }
  if (frame.type >= kPuback && frame.type <= kPubcomp) {
    wire::Ack ack;
    if (!accepts(wire::decode_ack(frame, version, &ack))) return false;
    if (frame.type == kPubrel) return inbound().on_pubrel(ack.id);
    outbound_.on_ack(frame.type, ack);
  } else if (frame.type == kSubscribe || frame.type == kUnsubscribe) {
    // Filters beyond the subscription limit get a reason code each, up to this many.
    const std::size_t entries_max = std::size_t{options().subscriptions_per_client} + 1000;
    wire::Subscribe request;
    if (!accepts(wire::decode_subscribe(frame, version, entries_max, &request))) return false;
    frame.type == kSubscribe ? subscriptions_.subscribe(request)
                             : subscriptions_.unsubscribe(request);
  } else if (frame.type == kPingreq) {
    if (accepts(wire::decode_ping(frame))) wire::write_pingresp(output().buffer());
  } else if (frame.type == kDisconnect) {
    wire::Disconnect disconnect;
    if (accepts(wire::decode_disconnect(frame, version, &disconnect))) on_disconnect(disconnect);
  } else if (state_.stage == Stage::kNew) {
    connect_ = std::make_unique<ConnectSteps>(*this, state_, frame);
    connect_->start();
  } else {
    fail(Reason::kProtocolError,
         fmt::format("a packet of type {} is not allowed here", static_cast<int>(frame.type)));
  }
  return true;
}

bool MqttConnection::publish_after_takeover(const wire::Publish& publish) {
  if (loop().part<ClientIds>().is_behind_draining({client().vhost_name(), client_id()}, id())) {
    constexpr MonotonicMs kPollMs = 5;
    // The packet has to pass the throttle again, because another alarm may begin.
    client().throttle().end_packet();
    pause_for(kPollMs, [] {});
    return false;
  }
  state_.is_in_takeover = state_.stage == Stage::kDraining;
  if (!state_.is_in_takeover || publish.qos < 2) return inbound().on_publish(publish);
  // The client repeats a QoS 2 message in its session, so it would arrive twice.
  skip_request();
  return inbound().skip(publish);
}

void MqttConnection::skip_request() {
  if (std::exchange(has_skipped_request_, true)) return;
  log_of(LogArea::kConnection)
      .warn(
          "connection {} (MQTT client '{}'): the client has connected again, so its waiting "
          "requests are dropped, except messages with QoS 0 or 1",
          name(), client_id());
}

std::function<void()> MqttConnection::refusal_for_outage() {
  loop_->assert_home();
  if (state_.stage != Stage::kConnecting) return {};
  return [this] { fail(Reason::kServerUnavailable, kAuthUnavailableText); };
}

void MqttConnection::later(std::function<void()> task) {
  loop_->assert_home();
  loop().send(loop().index(), Task(if_open([task = std::move(task)](Loop&) { task(); })));
}

void MqttConnection::on_joined_loop() {
  later([this] {
    if (state_.stage == Stage::kConnecting) connect_->go_on_at_home();
  });
}

// SocketConnection allows two and a half intervals of silence, and MQTT one and a half.
MonotonicMs MqttConnection::heartbeat_interval_ms() const {
  return state_.stage == Stage::kConnected ? MonotonicMs{state_.agreed.keep_alive_s} * 600 : 0;
}

// The client's PINGREQ may be behind more messages than the broker can read during an alarm.
// Without an answer, the client would reconnect and lose those messages.
void MqttConnection::send_heartbeat() {
  if (state_.agreed.keep_alive_s == 0 || !waiting_input().is_out_of_sight()) return;
  wire::write_pingresp(output().buffer());
  touch_output();
}

void MqttConnection::on_heartbeats_missed() {
  fail(Reason::kKeepAliveTimeout,
       fmt::format("the client has not sent a packet within its keep-alive of {} s",
                   state_.agreed.keep_alive_s));
}

void MqttConnection::change_definitions(SessionChange change, Callback<SessionQueues> then) {
  loop_->assert_home();
  change.is_stored = state_.agreed.is_stored;
  change.needs_ledger &= state_.agreed.is_stored;
  change.quorum = options().quorum_queues;
  change_session(*this, std::move(change),
                 [this, then = std::move(then)](const SessionQueues& queues) {
                   if (queues.ledger && !state_.ledger) {
                     state_.ledger = std::make_unique<Ledger>(*this, *queues.ledger);
                     state_.ledger->take_restored();
                   }
                   then(queues);
                 });
}

// What queues send.

void MqttConnection::on_publish_outcome(const PublishedMail& mail) {
  inbound().settle(mail.publish_seq,
                   mail.accepted ? Reason::kSuccess : Reason::kImplementationError);
}

void MqttConnection::on_consumer_cancelled(const CancelMail& mail) {
  loop_->assert_home();
  if (has_left_session_ || (mail.consumer != 0 && channel_.find(mail.consumer) == nullptr)) return;
  // The end of the session cuts the will's delay short.
  const SessionQueue session = subscriptions_.session_queue();
  if (state_.will && (!session || session.is_leaving())) state_.will->delay_s = 0;
  fail(Reason::kAdministrativeAction,
       "a queue of the session was deleted, or the user may no longer read it");
}

void MqttConnection::write_collected() {
  if (state_.stage != Stage::kConnected) {
    // Nobody reads these, but too many pending ones would hold the input.
    if (state_.stage == Stage::kDraining && inbound_) inbound_->write_acks();
    return;
  }
  connect_.reset();
  const std::size_t size_before = output_.size();
  if (inbound_) inbound_->write_acks();
  output_.note_unasked(size_before);
  outbound_.flush(output_.is_full());
  if (state_.ledger) state_.ledger->flush();
}

void MqttConnection::describe_handshake(ConnectionState* state) const {
  loop_->assert_home();
  state->protocol = client_protocol();
  state->client_properties = protocol::FieldTableBuilder()
                                 .string("client_id", client_id())
                                 .string("connection_name", client_id())
                                 .take();
  state->frame_max = packet_max();
  state->heartbeat_s = state_.agreed.keep_alive_s;
}

std::optional<ConnectionState> MqttConnection::report() {
  loop_->assert_home();
  if (state_.stage != Stage::kConnected) return std::nullopt;
  ConnectionState state = report_common();
  describe_handshake(&state);
  ChannelState& only = state.channels.emplace_back();
  if (inbound_) inbound_->report(&only);
  channel_.report(&only);
  only.created_at = created_at_;
  only.prefetch = state_.agreed.send_quota;
  return state;
}

void MqttConnection::describe(ClientDetails* details) {
  loop_->assert_home();
  details->mqtt = MqttDetails{client_id(), options().exchange, state_.agreed.clean_start,
                              state_.agreed.expiry_s};
  if (!state_.will) return;
  details->mqtt->will = WillDetails{state_.will->topic, state_.will->payload.size(),
                                    state_.will->qos, state_.will->retain, state_.will->delay_s};
}

// The end.

void MqttConnection::close_by_server(const protocol::AmqpError& error) {
  loop_->assert_home();
  if (state_.stage < Stage::kConnected) return fail(Reason::kServerUnavailable, error.text);
  fail(is_interrupted() ? Reason::kServerShuttingDown : Reason::kAdministrativeAction, error.text);
}

void MqttConnection::fail(Reason reason, std::string_view text) {
  loop_->assert_home();
  if (has_ended() || state_.stage == Stage::kClosing) return;
  const bool is_routine =
      reason == Reason::kSessionTakenOver || reason == Reason::kServerShuttingDown;
  log_of(LogArea::kConnection)
      .log(is_routine ? spdlog::level::info : spdlog::level::err,
           "connection {} (MQTT client '{}'): {}", name(), client_id(), text);
  if (client().throttle().holds() || state_.stage == Stage::kDraining ||
      (reason == Reason::kSessionTakenOver && state_.stage == Stage::kConnected && has_hung_up())) {
    log_of(LogArea::kConnection)
        .warn("connection {} (MQTT client '{}'): its waiting requests are dropped", name(),
              client_id());
  }
  // The rest of the packet, and the header of the property.
  constexpr std::size_t kOverhead = 16;
  std::string properties;
  if (wire::is_safe_string(text) && text.size() + kOverhead <= state_.agreed.packet_max)
    wire::append_property(&properties, {wire::PropertyId::kReasonString, 0, text});
  if (state_.stage == Stage::kConnected && inbound_) inbound_->write_acks();
  const Stage before = std::exchange(state_.stage, Stage::kClosing);
  if (before == Stage::kConnecting) {
    wire::write_connack(output().buffer(), state_.agreed.version, reason, false, properties);
  } else if (before == Stage::kConnected && state_.agreed.version == wire::Version::k5) {
    wire::write_disconnect(output().buffer(), reason, properties);
  }
  flush();
  end("closed by the server");
}

void MqttConnection::on_disconnect(const wire::Disconnect& disconnect) {
  if (const auto asked = disconnect.session_expiry_s) {
    const std::uint32_t expiry_s = std::min(*asked, options().session_expiry_max_s);
    if (state_.agreed.expiry_s == 0 && expiry_s != 0)
      return fail(Reason::kProtocolError, "DISCONNECT sets a session expiry, and CONNECT had none");
    if (std::exchange(state_.agreed.expiry_s, expiry_s) != expiry_s && expiry_s != 0)
      set_session_expiry(*this, state_.agreed.expiry_s);
  }
  const bool drops_will = state_.will && disconnect.reason == Reason::kSuccess;
  if (drops_will) state_.will.reset();
  if (inbound_) inbound_->write_acks();
  state_.stage = Stage::kClosing;
  flush();
  if (!drops_will) return end("closed by the client");
  // Once the client sees the socket close, no crash can bring its will back.
  loop().part<ClientIds>().discard_will(
      {client().vhost_name(), client_id()},
      has_ended() ? WillStore::Written() : end_and_close_later("closed by the client"));
}

void MqttConnection::yield_client_id() {
  loop_->assert_home();
  if (state_.stage == Stage::kConnected && has_hung_up()) {
    // This applies the limits for connections whose client has gone.
    waiting_input().review();
    if (has_ended()) return;
    // A DISCONNECT among the waiting requests discards the will.
    waiting_input().look_at_rest();
    // A paused connection may be in the middle of a change to the session.
    if (client().throttle().is_blocked() && !is_paused() && !waiting_input().is_out_of_sight())
      return begin_draining();
  }
  fail(Reason::kSessionTakenOver, "another connection has taken over the client id");
}

void MqttConnection::begin_draining() {
  state_.stage = Stage::kDraining;
  state_.is_in_takeover = true;
  output_.lose();
  if (state_.ledger) state_.ledger->flush();
  if (inbound_) inbound_->leave_session();
  LoopSet loops;
  leave_session(&loops);
  unregister_connection(*this);
  loop().part<ClientIds>().add_draining({client().vhost_name(), client_id()}, id());
  go_on_later();
}

void MqttConnection::release_messages(LoopSet* loops) {
  state_.stage = Stage::kClosing;
  if (inbound_) inbound_->pass_on_counts();
  if (state_.has_client_id)
    loop().part<ClientIds>().release({client().vhost_name(), client_id()}, id());
  if (connect_) connect_->end_predecessor();
  leave_session(loops);
}

void MqttConnection::leave_session(LoopSet* loops) {
  if (std::exchange(has_left_session_, true)) return;
  channel_.cancel_all(loops);
  outbound_.release(loops);
  if (state_.ledger) state_.ledger->release();
  if (state_.will) loop().part<ClientIds>().leave_will(will_to_store(), is_interrupted());
  state_.will.reset();
  if (state_.agreed.is_stored && state_.agreed.expiry_s == 0)
    set_session_expiry(*this, state_.agreed.expiry_s);
}

StoredWill MqttConnection::will_to_store() const {
  loop_->assert_home();
  StoredWill stored{{client().identity(), client().vhost_name(), client_id(), options().exchange,
                     state_.agreed.version},
                    *state_.will};
  // The end of the session cuts the delay short.
  stored.will.delay_s = std::min(state_.will->delay_s, state_.agreed.expiry_s);
  return stored;
}

}  // namespace leveret::server::mqtt
