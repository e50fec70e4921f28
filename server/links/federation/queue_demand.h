#pragma once

#include <memory>
#include <vector>

#include "protocol/base/ids.h"
#include "server/links/federation/link_inputs.h"
#include "server/links/link_loops/link_task.h"
#include "server/runtime/loop/loop.h"

namespace leveret::server {

// Tells queue links whether their queues have demand. It looks at the federated queues after the
// deliveries of a loop iteration, so a message costs nothing, and neither does a sleeping loop.
//
// Home loop: the one given, which needs HomeQueues.
class QueueDemand {
 public:
  explicit QueueDemand(Loop& loop);

  // Keeps LinkInputs::has_demand current until nobody else holds `inputs`.
  void watch(const QueueId& queue, std::shared_ptr<LinkInputs> inputs, const LinkWaker& waker);

 private:
  struct Watched {
    QueueId queue;
    std::shared_ptr<LinkInputs> inputs;
    LinkWaker waker;
  };

  void review();
  bool has_demand(const QueueId& queue) const;

  Loop& loop_;
  std::vector<Watched> watched_;
  MonotonicMs review_at_ = 0;
  bool has_timer_ = false;
};

}  // namespace leveret::server
