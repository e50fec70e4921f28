#pragma once

#include "server/links/federation/federation.h"
#include "server/management/statistics/broker_context.h"
#include "server/runtime/http/message.h"

namespace leveret::server {

// Answers on the metrics port, without a login. Any thread that may block.
HttpResponse answer_metrics(BrokerContext& node, Federation& federation,
                            const HttpRequest& request);

}  // namespace leveret::server
