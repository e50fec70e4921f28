#pragma once

#include "server/runtime/http/message.h"

namespace leveret::server {

// Compresses the body if the client takes that and it is worth it.
void compress_for(const HttpRequest& request, HttpResponse& response);

}  // namespace leveret::server
