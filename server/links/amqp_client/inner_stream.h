#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <system_error>

#include "server/core/auth/identity.h"
#include "server/runtime/loop/loop.h"
#include "server/runtime/net/client_stream.h"

namespace leveret::server {

// What the ClientContext of an inner connection is told; its functions explain these.
struct InnerRole {
  std::string fixed_queue;
  std::string shovel_queue;
  bool stores_transient = false;
  bool moves_within_vhost = false;
};

// An AMQP connection of a shovel to this broker, which needs no port and no password. The same
// shovel code then serves local and remote ends, and a local end goes through a ClientContext like
// any client. `host`: where the user is said to be. Any thread. `frame_max`: in place of
// limits.frame_max. *name gets the name under which the connection is listed. Throws
// std::system_error.
ClientStream open_inner_stream(Loops& loops, const Identity& user, const std::string& host,
                               const InnerRole& role, std::optional<std::uint32_t> frame_max,
                               std::string* name);

}  // namespace leveret::server
