#pragma once

#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "config/arguments.h"
#include "config/metadata_encode.h"
#include "exchange/route_snapshot.h"
#include "protocol/amqp_error.h"
#include "protocol/base/ids.h"

namespace leveret::server {

class Loop;

// What one turn of the control loop has changed, on its way to the store and then to the loops:
// one transaction and one set of route snapshots. Nobody but the control loop sees a change before
// it is stored.
struct ControlTurn {
  struct Waiting {
    // Runs on the loop that was the last to install the routes.
    std::function<void(Loop&)> done;
    // Runs on the control loop in place of done(), once everything is as it was before.
    std::function<void(const protocol::AmqpError&)> refused;
  };

  std::vector<config::Change> changes;
  // Each takes back one change of the control loop's memory; to be run from the last to the first.
  std::vector<std::function<void()>> undo;
  std::vector<std::pair<std::string, exchange::RouteSnapshotRef>> routes;
  // Of queues, where a policy has changed. They can make dead letters, which need the routes.
  std::vector<std::pair<QueueId, config::QueueSettings>> settings;
  std::vector<Waiting> waiting;
};

}  // namespace leveret::server
