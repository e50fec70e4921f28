#pragma once

#include <cstddef>
#include <optional>
#include <set>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include "server/core/control/connection_limits.h"
#include "server/core/control/queues/queue_homes.h"
#include "server/core/control/requests.h"
#include "server/core/control/vhost.h"

namespace leveret::server {

// The connections that have opened a vhost.
//
// Home loop: control.
class Connections {
 public:
  struct Connection {
    ConnectionInfo info;
    std::set<std::string> exclusive_queues;
    QueueHomes::Declarer declarer;
  };

  Connections(Loop& loop, const Vhosts& vhosts, ConnectionLimits& limits)
      : loop_(loop), vhosts_(vhosts), limits_(limits) {}

  // Counts the connection against the limits and adds it, or refuses it.
  ConnectionLimits::Answer open(const ConnectionInfo& info);
  // REQUIRES: the limits have admitted it, or it is one of the broker's own.
  void add(const ConnectionInfo& info);
  // Empty, or null: it is not open.
  std::optional<Connection> take(ConnectionId id);
  Connection* find(ConnectionId id);
  std::size_t count() const { return connections_.size(); }
  // Those that count against `connection_max`.
  std::size_t client_count() const { return connections_.size() - inner_; }
  // Names and ids of the connections that the management API lists.
  using ByName = std::set<std::pair<std::string, ConnectionId>>;
  const ByName& by_name() const { return by_name_; }

 private:
  Loop& loop_;
  const Vhosts& vhosts_;
  ConnectionLimits& limits_;
  std::unordered_map<ConnectionId, Connection> connections_;
  ByName by_name_;
  std::size_t inner_ = 0;
};

}  // namespace leveret::server
