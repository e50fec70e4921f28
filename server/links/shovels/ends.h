#pragma once

#include <atomic>
#include <cstdint>
#include <string>

#include "config/model/shovel_settings.h"
#include "server/links/amqp_client/amqp_client.h"
#include "server/links/shovels/maker.h"
#include "server/runtime/loop/loop.h"

// How the ends of a shovel are opened. These functions block, and throw std::runtime_error.

namespace leveret::server {

// Logs in to the broker that the URI names. `name`: of the shovel. `fixed_queue`: if not empty, the
// queue of this broker that gets every message, with the exchange and routing key it was sent with.
AmqpClient connect_shovel_end(Loops& loops, const std::string& name, const Url& uri,
                              const ShovelRights& rights, const std::atomic<bool>& give_up,
                              const std::string& fixed_queue);

struct ProvidedQueue {
  std::uint32_t ready = 0;
  bool is_new = false;
};
// Declares the queue if it is missing, unless it is predeclared. An existing queue is used whatever
// its type and arguments.
ProvidedQueue provide_queue(AmqpClient& client, const config::ShovelSettings::End& end,
                            const std::string& queue);

// Checks that the queue or exchange exists, and turns confirms on. Closes the client on a refusal.
void prepare_destination(AmqpClient& client, const config::ShovelSettings::End& end);

// Whether this broker has a queue of that name that is not a stream.
bool is_local_plain_queue(Loops& loops, const std::string& vhost, const std::string& name);

}  // namespace leveret::server
