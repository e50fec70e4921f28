#pragma once

#include <map>
#include <string>
#include <string_view>

#include "exchange/route_tables.h"

namespace leveret::server {

// Finds the names of a vhost's queues by their ids. For one thread.
class QueueNames {
 public:
  // Takes time in proportion to the queues that have changed since the last call.
  void follow(const exchange::RouteTables& tables);
  // Empty: the queue is hidden, or has been deleted. The view lasts until the next follow().
  std::string_view find(const QueueId& id) const;

 private:
  StringMap<QueueId> known_;
  std::map<QueueId, std::string> names_;
};

// See links/shovels/shovel_queues.h. Permissions for amq.gen-* cover it, but no random name has a
// dot.
inline constexpr std::string_view kShovelQueuePrefix = "amq.gen-shovel.";
inline bool is_shovel_queue(std::string_view name) {
  return name.starts_with(kShovelQueuePrefix);
}

}  // namespace leveret::server
