#pragma once

#include "protocol/base/clock.h"
#include "protocol/field_table.h"
#include "server/core/events/lifecycle_events.h"

// What lifecycle events say about a client. These are called on the connection's loop.
namespace leveret::server {

class Connection;

// Adds what is known at the login: addresses, TLS, protocol, mechanism and MQTT's client id.
void add_login_fields(const Connection& connection, protocol::FieldTableBuilder& fields);
// The event has the same fields, and also the client's properties and the negotiated limits.
void emit_connection_event(const Connection& connection, LifecycleEvent::Kind kind,
                           MonotonicMs connected_at);

}  // namespace leveret::server
