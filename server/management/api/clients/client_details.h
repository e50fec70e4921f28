#pragma once

#include <unordered_map>
#include <vector>

#include "server/core/clients/client_details.h"
#include "server/management/api/call.h"

namespace leveret::server {

// The details of some connections, as their protocols describe them. For one worker thread.
class DescribedClients {
 public:
  DescribedClients() = default;
  // Asks the event loops in small steps.
  DescribedClients(BrokerContext& node, const std::vector<ConnectionState>& connections);

  // The result is empty for AMQP 0-9-1, and if the connection has closed or moved meanwhile.
  const ClientDetails& of(const ConnectionState& connection) const;
  // Writes the field "mqtt" or "stomp", or nothing.
  void write(JsonWriter& out, const ConnectionState& connection) const;

 private:
  std::unordered_map<ConnectionId, ClientDetails> details_;
};

// Writes the fields that RabbitMQ has for a session and its links.
void write_amqp10_session(JsonWriter& out, const Amqp10Details::Session& session);

}  // namespace leveret::server
