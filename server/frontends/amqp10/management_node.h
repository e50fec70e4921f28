#pragma once

#include "server/frontends/amqp10/management_reply.h"
#include "server/frontends/amqp10/management_request.h"

namespace leveret::server::amqp10 {

class Session;

// Carries out a request through the connection's ClientContext, which may hold the input back.
// As in RabbitMQ, a missing permission ends the session, and a refused token closes the connection.
// `then` is not called in those cases. Runs on the connection's loop.
void run_management_request(Session& session, ManagementRequest request,
                            Callback<ManagementReply> then);

}  // namespace leveret::server::amqp10
