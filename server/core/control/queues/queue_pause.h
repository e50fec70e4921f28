#pragma once

#include <string>

#include "server/core/control/control.h"

namespace leveret::server {

struct QueuePause {
  std::string vhost;
  std::string name;
  bool paused = true;  // false: resume
};

// Pauses or resumes the deliveries of a queue. Runs on the control loop. The reply comes once the
// change is stored and the queue follows it.
//
// Errors: 404 for an unknown queue, 405 for an exclusive one, and 406 for a stream, for the queue
// of a delayed exchange, and for resuming a queue that a policy pauses.
void pause_queue(Control& control, const QueuePause& wanted, const Reply<ErrorResult>& reply);

}  // namespace leveret::server
