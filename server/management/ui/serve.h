#pragma once

#include <optional>

#include "server/runtime/http/message.h"

namespace leveret::server {

// Answers a request for a file of the management UI, and returns nothing for any other request.
// These files need no login. Any thread.
std::optional<HttpResponse> serve_ui_file(const HttpRequest& request);

}  // namespace leveret::server
