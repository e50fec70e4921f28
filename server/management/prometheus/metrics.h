#pragma once

#include "server/management/statistics/node.h"
#include "server/runtime/http/message.h"

namespace leveret::server {

// Answers on the metrics port, without a login. Any thread that may block.
HttpResponse answer_metrics(Node& node, const HttpRequest& request);

}  // namespace leveret::server
