#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include "config/model/catalog.h"
#include "server/core/control/queues/queue_homes.h"
#include "server/core/control/requests.h"
#include "server/core/control/vhost.h"

namespace leveret::server {

// The connections that have opened a vhost, and the limits on their number.
//
// Home loop: control.
class Connections {
 public:
  struct Connection {
    ConnectionInfo info;
    std::set<std::string> exclusive_queues;
    QueueHomes::Declarer declarer;
  };
  struct Answer {
    ErrorResult error;  // the refusal
    // How many channels the user has open, for its sessions to count.
    std::shared_ptr<std::atomic<std::int64_t>> user_channels;
  };

  Connections(Loop& loop, const Vhosts& vhosts) : loop_(loop), vhosts_(vhosts) {}

  // `connection_max`: of the whole broker; 0: no limit.
  void set_limits(std::uint32_t connection_max, config::Keyed<config::UserDefinition> users);
  // Counts the connection against the limits, or refuses it. A sole_id that is in use gives
  // kResourceLocked.
  Answer open(const ConnectionInfo& info);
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
  struct UserCounts {
    std::size_t connections = 0;
    std::shared_ptr<std::atomic<std::int64_t>> channels =
        std::make_shared<std::atomic<std::int64_t>>(0);
  };

  Loop& loop_;
  const Vhosts& vhosts_;
  std::unordered_map<ConnectionId, Connection> connections_;
  ByName by_name_;
  std::set<std::pair<std::string, std::string>> sole_ids_;  // vhost and ConnectionInfo::sole_id
  std::unordered_map<std::string, UserCounts> user_counts_;
  config::Keyed<config::UserDefinition> users_;
  std::uint32_t connection_max_ = 0;
  std::size_t inner_ = 0;
  std::unordered_map<std::string, std::size_t> vhost_counts_;
};

}  // namespace leveret::server
