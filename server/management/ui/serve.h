#pragma once

#include <optional>
#include <string>
#include <vector>

#include "server/runtime/http/message.h"

namespace leveret::server {

// Whether serve_ui_file() knows the path.
bool is_ui_path(const std::vector<std::string>& path);
// Answers a request for a file of the management UI, and returns nothing for any other request.
// These files need no login. Any thread.
std::optional<HttpResponse> serve_ui_file(const HttpRequest& request);

}  // namespace leveret::server
