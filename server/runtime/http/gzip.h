#pragma once

#include "server/runtime/http/message.h"

namespace leveret::server {

// Compresses the body with gzip if the client accepts that, the body has at least 512 bytes, and it
// gets smaller.
void compress_for(const HttpRequest& request, HttpResponse& response);

}  // namespace leveret::server
