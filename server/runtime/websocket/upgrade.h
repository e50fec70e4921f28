#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "config/protocol_settings.h"
#include "server/runtime/http/message.h"

// The HTTP request that opens a WebSocket, and its response.

namespace leveret::server::websocket {

struct UpgradeAnswer {
  std::string response;  // complete, as it is sent
  std::string problem;   // for the log; empty: the connection is now a WebSocket
};

UpgradeAnswer answer_upgrade(const HttpRequest& request, config::ListenerProtocol carried,
                             const config::WebSocketSettings& settings);

// A response with this status that explains `problem` and closes the connection.
UpgradeAnswer refuse_upgrade(int status, const std::string& problem);

// Whether the page at `origin` may connect. `host` is the request's Host header. Only browsers must
// send an origin, so an empty one is allowed. `listed` is in lower case.
bool is_origin_allowed(std::string_view origin, std::string_view host,
                       const std::vector<std::string>& listed);

}  // namespace leveret::server::websocket
