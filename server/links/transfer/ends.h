#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "config/model/shovel_settings.h"
#include "server/links/amqp_client/amqp_client.h"

namespace leveret::server {

// The declarations that the ends of a link need. These functions only make requests, so `end` must
// outlive the client.

struct ProvidedQueue {
  std::uint32_t ready = 0;
  bool is_new = false;
};
using OnQueueProvided = std::function<void(ProvidedQueue)>;
// Declares end.queue if it is missing, unless it is predeclared. An existing queue is used whatever
// its type and arguments. `on_failure` sees a refusal before it is thrown.
void provide_queue(AmqpClient& client, const config::ShovelSettings::End& end,
                   const OnQueueProvided& then, const AmqpClient::OnRefusal& on_failure = {});

// Returns a passive exchange.declare, with a view of `name`.
protocol::ExchangeDeclare exchange_probe(const std::string& name);

// Checks that the queue or exchange exists, and turns confirms on.
void prepare_destination(AmqpClient& client, const config::ShovelSettings::End& end);

}  // namespace leveret::server
