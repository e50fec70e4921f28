#include <optional>

#include "server/core/clients/client_details.h"
#include "server/frontends/amqp10/connection.h"
#include "server/frontends/amqp10/session.h"

// What the API, the metrics and the events say about a connection.

namespace leveret::server::amqp10 {

void Amqp10Connection::describe_handshake(ConnectionState* state) const {
  const Agreement& agreed = agreement();
  state->protocol = kAmqp10;
  state->mechanism = agreed.mechanism;
  state->container_id = agreed.container_id;
  state->client_properties = agreed.client_properties;
  state->frame_max = agreed.incoming_frame_max;
  state->channel_max = agreed.channel_max;
  state->heartbeat_s = settings().limits.heartbeat_s;
}

std::optional<ConnectionState> Amqp10Connection::report() {
  if (!is_open()) return std::nullopt;
  ConnectionState state = report_common();
  describe_handshake(&state);
  for (const auto& [channel, session] : sessions_) {
    if (session->is_active()) state.channels.push_back(session->report());
  }
  return state;
}

void Amqp10Connection::describe(ClientDetails* details) {
  Amqp10Details& own = details->amqp10.emplace();
  for (const auto& [channel, session] : sessions_) {
    if (session->is_active()) own.sessions.push_back(session->describe());
  }
}

}  // namespace leveret::server::amqp10
