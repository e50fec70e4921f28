#pragma once

#include <optional>

#include "server/runtime/http/message.h"

namespace leveret::server {

// Empty: the request is not for a file of the management page. They need no login. Any thread.
std::optional<HttpResponse> answer_for_page(const HttpRequest& request);

}  // namespace leveret::server
