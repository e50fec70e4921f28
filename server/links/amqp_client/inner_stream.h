#pragma once

#include <string>
#include <system_error>

#include "server/core/auth/identity.h"
#include "server/frontends/amqp/session_state.h"
#include "server/runtime/loop/loop.h"
#include "server/runtime/net/client_stream.h"

namespace leveret::server {

// A connection to this broker from within, which needs no port and no password. So the management
// API and shovels meet the same rules and permissions as any client, by the same code. `host`:
// where the user is said to be. `fixed_queue`: see Session::fixed_queue(). Any thread. Throws
// std::system_error.
ClientStream open_inner_stream(Loops& loops, const Identity& user, SessionKind kind,
                               const std::string& host, Patience patience,
                               const std::string& fixed_queue = "");

}  // namespace leveret::server
