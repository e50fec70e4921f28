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

}  // namespace leveret::server
