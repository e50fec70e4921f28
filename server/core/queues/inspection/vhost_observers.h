#pragma once

#include <memory>
#include <vector>

#include "server/core/queues/delivery/message_field_reader.h"
#include "server/core/queues/inspection/tail.h"
#include "server/core/queues/queue_names.h"

namespace leveret::server {

// What one loop keeps for a vhost while that has tracing or tails.
struct VhostObservers {
  std::vector<std::shared_ptr<Tail>> tails;
  QueueNames queue_names;
  MessageFieldReader field_reader;
  MonotonicMs next_drop_warning_at = 0;
};

}  // namespace leveret::server
