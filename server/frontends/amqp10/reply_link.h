#pragma once

#include <memory>

#include "server/frontends/amqp10/link.h"

namespace leveret::server::amqp10 {

// Makes the link on which a requester gets direct replies, which RabbitMQ calls a volatile queue;
// see core/clients/publish/direct_reply.h. Null: the attach does not ask for one.
std::shared_ptr<Link> make_reply_link(Session& session, const wire::Attach& attach);

}  // namespace leveret::server::amqp10
