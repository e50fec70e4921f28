#pragma once

#include "server/links/federation/federation.h"
#include "server/management/statistics/broker_context.h"
#include "server/runtime/http/message.h"

namespace leveret::server {

struct Management;

// Answers on the metrics port, without a login. Any thread that may block.
HttpResponse answer_metrics(const Management& management, const HttpRequest& request);

}  // namespace leveret::server
