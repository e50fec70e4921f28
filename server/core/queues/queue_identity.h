#pragma once

#include <cstdint>
#include <string>

#include "protocol/amqp_error.h"
#include "protocol/base/ids.h"

namespace leveret::server {

// The properties of a queue that never change.
struct QueueIdentity {
  QueueId id;
  std::string name;
  std::string vhost;
  bool durable = false;
  bool auto_delete = false;
  // The only connection that may use the queue; 0 if any may.
  ConnectionId exclusive_owner;
  // Identifies the queue in the store. It is 0 if nothing of the queue is ever stored: for an
  // exclusive queue, and for a non-durable one outside a cluster.
  std::uint64_t store_id = 0;

  // Returns an error with the text "queue 'NAME' in vhost 'VHOST' " and then `problem`.
  protocol::AmqpError error(protocol::ReplyCode code, const char* problem) const {
    return protocol::make_error(code, "queue '" + name + "' in vhost '" + vhost + "' " + problem);
  }
};

}  // namespace leveret::server
