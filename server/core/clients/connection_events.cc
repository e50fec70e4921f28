#include "server/core/clients/connection_events.h"

#include <string>

#include "server/core/clients/connection.h"

namespace leveret::server {
namespace {

// RabbitMQ's events of logins and of connections have different names for `type_field`.
void add_handshake_fields(const Connection& connection, const ConnectionState& state,
                          const char* type_field, protocol::FieldTableBuilder& fields) {
  connection.add_address_fields(fields);
  fields.string(type_field, connection.kind() == ConnectionKind::kClient ? "network" : "direct");
  if (state.protocol.name != nullptr) fields.string("protocol", state.protocol.name);
  fields.string("auth_mechanism", state.mechanism.empty() ? "none" : state.mechanism);
  if (const std::string& id = connection.client().client_id(); !id.empty())
    fields.string("client_id", id);
  const TlsInfo tls = connection.peer().tls ? *connection.peer().tls : TlsInfo();
  fields.string("ssl_protocol", tls.protocol).string("ssl_cipher", tls.cipher);
  // OpenSSL's name of the cipher suite covers these two.
  fields.string("ssl_hash", "").string("ssl_key_exchange", "");
  fields.string("peer_cert_subject", tls.subject).string("peer_cert_issuer", tls.issuer);
  fields.string("peer_cert_validity", tls.validity);
}

}  // namespace

void add_login_fields(const Connection& connection, protocol::FieldTableBuilder& fields) {
  ConnectionState state;
  connection.describe_handshake(&state);
  add_handshake_fields(connection, state, "connection_type", fields);
}

void emit_connection_event(const Connection& connection, LifecycleEvent::Kind kind,
                           MonotonicMs connected_at) {
  connection.emit(kind, [&](protocol::FieldTableBuilder& fields) {
    ConnectionState state;
    connection.describe_handshake(&state);
    add_handshake_fields(connection, state, "type", fields);
    fields.string("client_name", connection.client().client_name());
    if (!state.container_id.empty()) fields.string("container_id", state.container_id);
    fields.table("client_properties", state.client_properties);
    fields.int64("frame_max", state.frame_max).int64("channel_max", state.channel_max);
    fields.int64("timeout", state.heartbeat_s);
    const Loop& loop = connection.loop();
    fields.int64("connected_at", loop.wall_ms() - (loop.now() - connected_at));
  });
}

}  // namespace leveret::server
