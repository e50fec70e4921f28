#include "server/frontends/mqtt/connect_steps.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "protocol/limits.h"
#include "protocol/mqtt/encoder.h"
#include "server/core/clients/access/authentication.h"
#include "server/core/clients/names.h"
#include "server/core/clients/publish/incoming_publish.h"
#include "server/frontends/mqtt/client_ids.h"
#include "server/frontends/mqtt/inbound.h"
#include "server/frontends/mqtt/ledger.h"
#include "server/frontends/mqtt/mqtt_connection.h"
#include "server/frontends/mqtt/sessions/session_queue.h"
#include "server/frontends/mqtt/sys_topics.h"
#include "server/runtime/process/log_area.h"

namespace leveret::server::mqtt {

ConnectSteps::ConnectSteps(MqttConnection& connection, SessionState& state,
                           const wire::Frame& frame)
    : connection_(connection), state_(state), body_(frame.body), flags_(frame.flags) {}

void ConnectSteps::start() {
  const wire::Fault fault = wire::decode_connect({.flags = flags_, .body = body_}, &packet_);
  Agreement& agreed = state_.agreed;
  agreed.version = packet_.version;
  agreed.is_bridge = packet_.is_bridge;
  // Before version 5, a malformed CONNECT gets no answer.
  if (!fault || agreed.version == wire::Version::k5 || fault.reason == Reason::kUnsupportedVersion)
    state_.stage = Stage::kConnecting;
  if (!connection_.accepts(fault)) return;

  const config::MqttSettings& options = connection_.options();
  agreed.clean_start = packet_.clean_start;
  agreed.keep_alive_s = packet_.keep_alive_s;
  agreed.packet_max = std::min(packet_.packet_max, wire::kVarintMax);
  agreed.aliases_max = std::min(packet_.topic_alias_max, options.topic_alias_max);
  agreed.send_quota = std::min(packet_.receive_max, options.prefetch);
  const bool lasts = agreed.version != wire::Version::k5 && !packet_.clean_start;
  agreed.expiry_s =
      std::min(lasts ? UINT32_MAX : packet_.session_expiry_s, options.session_expiry_max_s);
  if (packet_.has_authentication_method) {
    return connection_.fail(Reason::kBadAuthenticationMethod,
                            "no authentication method is supported; send a user name and password");
  }
  if (packet_.will && packet_.will->topic.size() > protocol::kShortStringMax)
    return connection_.fail(Reason::kTopicNameInvalid, "the will topic is longer than 255 bytes");
  if (choose_client_id()) log_in();
}

bool ConnectSteps::choose_client_id() {
  std::string id(packet_.client_id);
  if (id.size() > kClientIdMax || id.find_first_of("\r\n") != id.npos) {
    connection_.fail(
        Reason::kClientIdNotValid,
        fmt::format("the client id has a line end, or more than {} bytes", kClientIdMax));
    return false;
  }
  if (id.empty()) {
    if (packet_.version == wire::Version::k31 ||
        (packet_.version == wire::Version::k311 && !packet_.clean_start)) {
      connection_.fail(Reason::kClientIdNotValid, "this session needs a client id");
      return false;
    }
    // An id whose home is this loop saves the move.
    const Loop& loop = connection_.loop();
    do {
      id = random_name("m");
    } while (loop_of_affinity(id, loop.loops().count()) != loop.index());
  }
  connection_.client().set_client_id(std::move(id));
  return true;
}

void ConnectSteps::log_in() {
  const config::MqttSettings& options = connection_.options();
  const TlsInfo* tls = connection_.peer().tls.get();
  terms_.vhost = options.vhost;
  Claim claim;
  if (packet_.user || packet_.password) {
    claim = {std::string(packet_.user.value_or("")), std::string(packet_.password.value_or(""))};
    // A colon is part of the user name unless a vhost of that name exists.
    const std::size_t colon = claim.user.rfind(':');
    if (colon != std::string::npos &&
        routes_of(connection_.loop()).find(claim.user.substr(0, colon))) {
      terms_.vhost = claim.user.substr(0, colon);
      claim.user.erase(0, colon + 1);
    }
  } else if (options.certificate_login && tls != nullptr && !tls->login_name.empty()) {
    claim = {tls->login_name, std::nullopt};
  } else if (options.anonymous.allowed) {
    claim = {options.anonymous.user, options.anonymous.password};
  } else {
    return connection_.fail(Reason::kNotAuthorized,
                            "CONNECT has no user name, and anonymous logins are not allowed");
  }
  claim.details = {{"vhost", terms_.vhost}, {"client_id", connection_.client_id()}};
  authenticate(
      connection_, LoginAttempts::Protocol::kMqtt, claim, [this](const LoginResult& login) {
        if (login.busy)
          return connection_.fail(Reason::kServerUnavailable, "too many logins are waiting");
        if (login.identity) return attempt(&ConnectSteps::open_vhost);
        log_of(LogArea::kAuth)
            .error("connection {}: MQTT login refused: {}", connection_.name(), login.reason);
        // Many clients stop reconnecting when they are told that their password is wrong.
        connection_.fail(
            login.is_unanswered ? Reason::kServerUnavailable : Reason::kBadUserOrPassword,
            "the login was refused; see the broker's log");
      });
}

void ConnectSteps::attempt(void (ConnectSteps::*step)()) {
  connection_.with_permissions([this, step] { (this->*step)(); }, connection_.refusal_for_outage());
}

void ConnectSteps::open_vhost() {
  connection_.client().open_vhost(
      terms_.vhost, connection_.client_id(), [this](const ErrorResult& error) {
        if (!error) return attempt(&ConnectSteps::check_access);
        // The context has the vhost once the user's access has been checked. What remains are the
        // connection limits.
        const bool is_limit = connection_.client().vhost() != nullptr;
        connection_.fail(is_limit ? Reason::kQuotaExceeded : Reason::kNotAuthorized, error->text);
      });
}

void ConnectSteps::drop_sys_will() {
  if (!packet_.will || !is_sys_topic(packet_.will->topic)) return;
  state_.agreed.has_bridge_will = is_bridge_state(packet_.will->topic);
  if (!state_.agreed.has_bridge_will) {
    log_of(LogArea::kAuth)
        .warn("connection {} (MQTT client '{}'): the will is dropped: {}", connection_.name(),
              connection_.client_id(), kSysRefusalText);
  }
  packet_.will.reset();
}

void ConnectSteps::check_access() {
  drop_sys_will();
  const ClientContext& client = connection_.client();
  const config::MqttSettings& options = connection_.options();
  const auto& routes = client.vhost()->routes;
  const auto info = routes->find_exchange(options.exchange);
  if (!info) {
    return connection_.fail(Reason::kServerUnavailable,
                            fmt::format("no exchange '{}' in vhost '{}'; declare it, or change "
                                        "mqtt.exchange",
                                        options.exchange, terms_.vhost));
  }
  if (!exchange::has_topics(info->type)) {
    return connection_.fail(
        Reason::kServerUnavailable,
        fmt::format("exchange '{}' in vhost '{}' is of type {}; mqtt.exchange must be of type "
                    "topic or x-mqtt-topic",
                    options.exchange, terms_.vhost, exchange::exchange_type_name(info->type)));
  }
  const TopicStyle style(info->type != exchange::ExchangeType::kMqttTopic, options);
  state_.agreed.style = style;
  if (const auto& will = packet_.will) {
    std::string key;
    std::string properties;
    IncomingPublish probe(connection_, connection_.channel().counts());
    probe.begin(options.exchange, style.to_key(will->topic, &key), false);
    queue::Message::Parts parts;
    const auto error = probe.check(to_amqp_properties(*will, style, {}, &properties),
                                   will->payload.size(), "", &parts);
    // The disk may have space again when the will is due.
    if (error && error->code != protocol::ReplyCode::kContentTooLarge) {
      return connection_.fail(Reason::kNotAuthorized, "the will is refused: " + error->text);
    }
  }
  terms_.client_id = connection_.client_id();
  terms_.connection = connection_.id();
  terms_.clean_start = packet_.clean_start;
  terms_.quorum = options.quorum_queues;
  terms_.expiry_s = state_.agreed.expiry_s;
  // A client that only publishes needs no queue, but must not end another user's session.
  const std::string queue = session_queue_name(terms_.client_id);
  ErrorResult refusal = client.access().configure_queue(queue);
  if (!refusal) refusal = client.access().read_queue(queue);
  if (refusal && (terms_.expiry_s != 0 || routes->find_queue(queue)))
    return connection_.fail(Reason::kNotAuthorized, refusal->text);
  terms_.refusal_if_present = std::move(refusal);

  const std::uint16_t home = loop_of_affinity(terms_.client_id, connection_.loop().loops().count());
  is_moving_ = connection_.move_towards(home, /*repeat_request=*/false);
  if (!is_moving_) take_over();
}

void ConnectSteps::go_on_at_home() {
  if (std::exchange(is_moving_, false)) take_over();
}

void ConnectSteps::take_over() {
  Loop& loop = connection_.loop();
  if (loop_of_affinity(terms_.client_id, loop.loops().count()) != loop.index())
    return connection_.fail(Reason::kServerUnavailable, "the session's event loop was not reached");
  state_.has_client_id = true;
  predecessor_ = loop.part<ClientIds>().claim({terms_.vhost, terms_.client_id}, connection_.id());
  constexpr int kPollsMax = 1000;
  await_predecessor(kPollsMax);
}

// A client that has hung up may be back before its last packets have been handled.
void ConnectSteps::await_predecessor(int polls_left) {
  constexpr MonotonicMs kPollMs = 5;
  auto* other = connections_of(connection_.loop()).find_as<MqttConnection>(predecessor_);
  if (other != nullptr && other->has_hung_up() && polls_left > 0 &&
      !other->client().throttle().is_blocked())
    return connection_.pause_for(kPollMs,
                                 [this, polls_left] { await_predecessor(polls_left - 1); });
  end_predecessor();
  state_.is_in_takeover = connection_.loop().part<ClientIds>().is_behind_draining(
      {terms_.vhost, terms_.client_id}, connection_.id());
  open_stored_session();
}

void ConnectSteps::end_predecessor() {
  // It gives its messages back at once. What it sends to the control loop comes before the request
  // of this connection.
  const ConnectionId id = std::exchange(predecessor_, {});
  if (auto* other = connections_of(connection_.loop()).find_as<MqttConnection>(id))
    other->yield_client_id();
}

void ConnectSteps::open_stored_session() {
  open_session(connection_, terms_,
               [this](const SessionQueues& queues) { on_session_opened(queues); });
}

void ConnectSteps::on_session_opened(const SessionQueues& queues) {
  if (queues.error) return connection_.fail(reason_for(*queues.error), queues.error->text);
  session_present_ = queues.resumed;
  if (!queues.queue) return replace_will();
  // A session with a short expiry may have ended while the answer was on its way.
  const SessionQueue session(connection_.loop(), *queues.queue);
  if (!session || session.is_leaving()) {
    constexpr int kOpenAttempts = 5;
    if (++attempts_ < kOpenAttempts) return open_stored_session();
    return connection_.fail(Reason::kServerUnavailable, "the session's queue has been deleted");
  }
  state_.agreed.is_stored = true;
  if (queues.ledger) state_.ledger = std::make_unique<Ledger>(connection_, *queues.ledger);
  connection_.subscriptions().resume(queues.bindings, [this] { replace_will(); });
}

void ConnectSteps::replace_will() {
  Loop& loop = connection_.loop();
  auto& ids = loop.part<ClientIds>();
  constexpr MonotonicMs kPollMs = 2;
  if (!ids.decide_will({terms_.vhost, terms_.client_id}, connection_.client().user(),
                       session_present_))
    return connection_.pause_for(kPollMs, [this] { replace_will(); });
  const auto& will = packet_.will;
  if (!will) return await_ledger();
  state_.will = std::make_unique<Will>(Will{std::string(will->topic), std::string(will->payload),
                                            std::string(will->properties), will->qos, will->retain,
                                            packet_.will_delay_s});
  // A full disk may delay the write, and this client may be the subscriber that frees space.
  if (store_is_full(loop)) {
    ids.store_will(connection_.will_to_store(), {});
    return await_ledger();
  }
  const auto store = [this, &ids](Loop& here, const Reply<Done>& reply) {
    ids.store_will(connection_.will_to_store(), [&here, reply] { reply(here, {}); });
  };
  connection_.ask<Done>(loop.index(), store, [this](Done) { await_ledger(); });
}

void ConnectSteps::await_ledger() {
  Ledger* ledger = connection_.ledger();
  if (ledger == nullptr) return accept();
  constexpr MonotonicMs kPollMs = 2;
  if (!ledger->continue_loading())
    return connection_.pause_for(kPollMs, [this] { await_ledger(); });
  connection_.outbound().restore_notes();
  for (const Ledger::Restored& restored : ledger->take_restored()) {
    if (restored.sent == MessageSeq()) {
      connection_.inbound().restore(restored);
    } else {
      connection_.outbound().restore(restored.packet_id, restored.sent, restored.marker);
    }
  }
  accept();
}

void ConnectSteps::impose_keep_alive(std::string* properties) {
  const std::uint16_t max_s = connection_.options().keep_alive_max_s;
  if (max_s == 0 || (packet_.keep_alive_s != 0 && packet_.keep_alive_s <= max_s)) return;
  // An older client cannot be told, so it would be closed whenever it has nothing to send.
  if (packet_.version != wire::Version::k5) return connection_.enable_tcp_keep_alive(max_s);
  state_.agreed.keep_alive_s = max_s;
  wire::append_property(properties, {wire::PropertyId::kServerKeepAlive, max_s});
}

void ConnectSteps::accept() {
  using wire::PropertyId;
  const config::MqttSettings& options = connection_.options();
  const Agreement& agreed = connection_.agreed();
  std::string properties;
  impose_keep_alive(&properties);
  if (packet_.client_id.empty())
    wire::append_property(&properties, {PropertyId::kAssignedClientId, 0, terms_.client_id});
  if (agreed.expiry_s != packet_.session_expiry_s)
    wire::append_property(&properties, {PropertyId::kSessionExpiry, agreed.expiry_s});
  wire::append_property(&properties, {PropertyId::kReceiveMaximum, options.receive_max});
  wire::append_property(&properties, {PropertyId::kTopicAliasMaximum, options.topic_alias_max});
  wire::append_property(&properties, {PropertyId::kMaximumPacketSize, connection_.packet_max()});
  wire::write_connack(connection_.output().buffer(), agreed.version, Reason::kSuccess,
                      session_present_, properties);
  connection_.touch_output();
  state_.stage = Stage::kConnected;
  connection_.log_event(fmt::format("user '{}' opened vhost '{}', MQTT client '{}'",
                                    connection_.client().user(), terms_.vhost, terms_.client_id));
  connection_.outbound().start();
  connection_.subscriptions().resume_sys();
  connection_.subscriptions().rejoin_groups();
}

}  // namespace leveret::server::mqtt
