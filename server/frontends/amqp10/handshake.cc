#include "server/frontends/amqp10/handshake.h"

#include <algorithm>
#include <vector>

#include "protocol/amqp10/field_values.h"
#include "protocol/limits.h"
#include "server/core/auth/token.h"
#include "server/core/clients/access/authentication.h"
#include "server/core/clients/access/sasl_mechanisms.h"
#include "server/frontends/amqp10/connection.h"
#include "server/runtime/process/log_area.h"

namespace leveret::server::amqp10 {
namespace {

constexpr std::uint32_t kFrameMaxBeforeOpen = 8192;
constexpr std::uint32_t kIdleTimeoutMinMs = 1000;
constexpr std::string_view kSoleConnection = "sole-connection-for-container";

// The default policy, 0, refuses the second connection. The broker offers no other.
bool asks_for_sole_connection(const wire::Open& open) {
  const auto policy = open.properties.find("sole-connection-enforcement-policy");
  return open.desired_capabilities.contains(kSoleConnection) && (!policy || policy->integer() == 0);
}

// RabbitMQ's Python client takes a close for a lost connection, and reconnects endlessly. It
// reports a refusal only if the socket closes without an open. Its open has just Qpid Proton's
// defaults.
bool resembles_python_client(const wire::Open& open) {
  return open.channel_max == INT16_MAX && open.properties.entries().empty() &&
         open.desired_capabilities.is_null();
}

// Qpid JMS turns exactly this form into an InvalidClientIDException.
Error container_in_use_error(const protocol::AmqpError& cause) {
  Error error{condition::kInvalidField, to_error(cause).description};
  wire::Writer writer(error.info);
  const auto map = writer.begin_map();
  writer.symbol("invalid-field").symbol("container-id").end(map);
  return error;
}

// RabbitMQ's clients refuse another product, and choose their features by the version.
std::string broker_properties(std::string_view node, std::string_view cluster, bool refuses) {
  std::string encoded;
  wire::Writer writer(encoded);
  const auto map = writer.begin_map();
  writer.symbol("node").string(node).symbol("cluster_name").string(cluster);
  writer.symbol("product").string("RabbitMQ").symbol("version").string("4.2.0");
  writer.symbol("platform").string("Leveret " LEVERET_VERSION);
  writer.symbol("broker").string("Leveret").symbol("broker_version").string(LEVERET_VERSION);
  // Qpid JMS then waits for the close, and reports its error.
  if (refuses) writer.symbol("amqp:connection-establishment-failed").boolean(true);
  writer.end(map);
  return encoded;
}

}  // namespace

Handshake::Handshake(Amqp10Connection& connection) : connection_(connection) {
  agreement_.incoming_frame_max = kFrameMaxBeforeOpen;
  // An auth service may take tokens as passwords, too.
  if (const Users& users = connection.loop().part<Users>(); users.issuer || users.service)
    agreement_.incoming_frame_max += static_cast<std::uint32_t>(Token::kBytesMax);
}

void Handshake::on_header(std::string_view header) {
  const bool is_first = stage_ == Stage::kSaslHeader;
  const std::string_view expected = is_first ? wire::kSaslHeader : wire::kAmqpHeader;
  connection_.output().buffer().append(expected);
  if (header != expected) {
    return connection_.fail(
        {condition::kNotAllowed, is_first ? "AMQP 1.0 needs SASL; give the client a user and a "
                                            "password, or enable its mechanism ANONYMOUS"
                                          : "the protocol header of AMQP 1.0 must follow SASL"});
  }
  stage_ = is_first ? Stage::kSaslInit : Stage::kOpen;
  if (!is_first) return;
  std::string mechanisms;
  wire::Writer(mechanisms).symbols(offered_mechanisms(connection_));
  connection_.write(0, wire::SaslMechanisms{wire::Value::of(mechanisms)});
}

void Handshake::on_frame(wire::FrameType type, const wire::Value& performative) {
  using wire::Descriptor;
  const Descriptor expected = stage_ == Stage::kSaslInit       ? Descriptor::kSaslInit
                              : stage_ == Stage::kSaslResponse ? Descriptor::kSaslResponse
                                                               : Descriptor::kOpen;
  if (performative.descriptor() != expected ||
      (type == wire::FrameType::kAmqp) != (expected == Descriptor::kOpen)) {
    return connection_.fail(
        {condition::kIllegalState, fmt::format("expected the frame {}", wire::name_of(expected))});
  }
  if (expected == Descriptor::kSaslInit) {
    if (wire::SaslInit init; connection_.decode(performative, &init)) on_sasl_init(init);
  } else if (expected == Descriptor::kSaslResponse) {
    if (wire::SaslResponse next; connection_.decode(performative, &next)) log_in(next.response);
  } else if (wire::Open open; connection_.decode(performative, &open)) {
    on_open(open);
  }
}

void Handshake::on_sasl_init(const wire::SaslInit& init) {
  constexpr std::size_t kMechanismBytesMax = 20;  // RFC 4422
  agreement_.mechanism = init.mechanism.substr(0, kMechanismBytesMax);
  if (init.initial_response || !init.mechanism.ends_with("PLAIN"))
    return log_in(init.initial_response.value_or(""));
  stage_ = Stage::kSaslResponse;
  connection_.write(0, wire::SaslChallenge{});
}

void Handshake::log_in(std::string_view response) {
  const SaslClaim claimed = sasl_claim(connection_, agreement_.mechanism, response);
  if (!claimed.claim) return refuse_login(claimed.reason, wire::SaslCode::kAuth);
  const auto checked = [this](const LoginResult& login) {
    if (login.busy) return connection_.end("closed, too many logins are waiting");
    if (!login.identity) {
      return refuse_login(login.reason,
                          login.is_unanswered ? wire::SaslCode::kSysTemp : wire::SaslCode::kAuth);
    }
    stage_ = Stage::kHeader;
    connection_.write(0, wire::SaslOutcome{});
  };
  authenticate(connection_, LoginAttempts::Protocol::kAmqp10, *claimed.claim, checked);
}

void Handshake::refuse_login(const std::string& reason, wire::SaslCode code) {
  log_of(LogArea::kAuth)
      .error("connection {}: AMQP 1.0 login refused with mechanism {}: {}", connection_.name(),
             agreement_.mechanism, reason);
  connection_.write(0, wire::SaslOutcome{code});
  connection_.linger(ConnectionPhase::kRefused, /*time=*/0);
}

void Handshake::on_open(const wire::Open& open) {
  if (open.max_frame_size < wire::kMinMaxFrameSize) {
    return connection_.fail(
        {condition::kFrameSizeTooSmall, fmt::format("max-frame-size is {}, but must be at least {}",
                                                    open.max_frame_size, wire::kMinMaxFrameSize)});
  }
  if (open.idle_timeout_ms != 0 && open.idle_timeout_ms < kIdleTimeoutMinMs) {
    return connection_.fail(
        {condition::kNotAllowed, fmt::format("idle-time-out is {} ms, but must be at least {} ms",
                                             open.idle_timeout_ms, kIdleTimeoutMinMs)});
  }
  explains_refusal_ = !resembles_python_client(open);
  const RuntimeSettings& settings = connection_.settings();
  agreement_.container_id = open.container_id;
  agreement_.is_sole_connection = asks_for_sole_connection(open);
  agreement_.client_properties = wire::to_field_table(open.properties);
  agreement_.is_qpid_jms =
      protocol::FieldTable(agreement_.client_properties).string_or("product") == "QpidJMS";
  agreement_.incoming_frame_max = request_frame_max(settings.limits);
  agreement_.outgoing_frame_max = open.max_frame_size;
  agreement_.channel_max =
      std::min<std::uint16_t>(open.channel_max, settings.amqp10.sessions_per_connection - 1);
  agreement_.client_idle_timeout_ms = open.idle_timeout_ms;
  // Section 2.4.5 asks for half of the real timeout.
  agreement_.broker_idle_timeout_ms = settings.limits.heartbeat_s * 1000U / 2;

  constexpr std::string_view kVhostPrefix = "vhost:";
  const std::string vhost = open.hostname.starts_with(kVhostPrefix)
                                ? std::string(open.hostname.substr(kVhostPrefix.size()))
                                : settings.amqp10.vhost;
  if (vhost.size() > protocol::kShortStringMax)
    return connection_.fail({condition::kInvalidField, "the vhost's name exceeds 255 bytes"});
  connection_.with_permissions(
      [this, vhost] { open_vhost(vhost); },
      [this] {
        connection_.fail({condition::kInternalError, kAuthUnavailableText});
      });
}

void Handshake::open_vhost(const std::string& vhost) {
  ClientContext& client = connection_.client();
  const auto opened = [this, &client, vhost](const ErrorResult& error) {
    if (error && error->code == protocol::ReplyCode::kResourceLocked)
      return connection_.fail(container_in_use_error(*error));
    if (error) {
      // Only the connection limits are checked after the vhost was entered.
      std::string_view reason = condition::kResourceLimitExceeded;
      // RabbitMQ's Java client would take amqp:unauthorized-access for a failed login.
      if (client.vhost() == nullptr) reason = condition::kNotAllowed;
      if (routes_of(connection_.loop()).find(vhost) == nullptr) reason = condition::kNotFound;
      return connection_.fail({reason, to_error(*error).description});
    }
    send_open();
    connection_.schedule_heartbeat();
    connection_.log_event(fmt::format("user '{}' opened vhost '{}' with AMQP 1.0, container '{}'",
                                      client.user(), vhost,
                                      agreement_.container_id.substr(0, UINT8_MAX)));
  };
  const protocol::FieldTable properties(agreement_.client_properties);
  client.open_vhost(vhost, std::string(client_name_in(properties)), opened,
                    agreement_.is_sole_connection ? agreement_.container_id : "");
}

void Handshake::send_open() {
  stage_ = Stage::kDone;
  // The frame has three names, and must fit even if they are long.
  const auto fitting = [this](std::string_view name) {
    return name.size() <= agreement_.outgoing_frame_max / 8 ? name : "leveret";
  };
  const std::string_view cluster = fitting(connection_.settings().cluster_name);
  const std::string properties = broker_properties(fitting(connection_.settings().node_name),
                                                   cluster, /*refuses=*/!connection_.is_open());
  std::vector<std::string_view> offered{"LINK_PAIR_V1_0", "ANONYMOUS-RELAY", "SHARED-SUBS"};
  if (agreement_.is_sole_connection) offered.push_back(kSoleConnection);
  std::string capabilities;
  wire::Writer(capabilities).symbols(offered);
  connection_.write(0, wire::Open{.container_id = cluster,
                                  .max_frame_size = agreement_.incoming_frame_max,
                                  .channel_max = agreement_.channel_max,
                                  .idle_timeout_ms = agreement_.broker_idle_timeout_ms,
                                  .offered_capabilities = wire::Value::of(capabilities),
                                  .properties = wire::Value::of(properties)});
}

bool Handshake::prepare_close() {
  if (stage_ == Stage::kOpen && explains_refusal_) send_open();
  return stage_ == Stage::kDone;
}

}  // namespace leveret::server::amqp10
