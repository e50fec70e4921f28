#pragma once

#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "server/ha/network/peer_loops.h"
#include "server/runtime/http/server.h"
#include "server/runtime/loop/latest.h"

namespace leveret::server {

// The service of tunnels for requests about a node itself, which followers accept too. Scrapes are
// never relayed, so the number is free, and earlier releases know it.
inline constexpr Service kNodeService = Service::kMetrics;

// Knows which leader serves, and sends a follower's clients and leveretctl requests to it.
class LeaderForwarder {
 public:
  // `loops` must outlive this object.
  explicit LeaderForwarder(PeerLoops& loops) : loops_(loops) {}

  // `target`: the text of the leader's Target, or empty if no leader serves. Only the replica's
  // thread calls this.
  void set_leader(const std::string& target);
  // Passes an AMQP or management connection to the relay. Any thread.
  void relay(Service service, std::unique_ptr<Transport> client);
  // Blocks until the leader has answered. Returns nothing if no leader has accepted the request, so
  // that it is safe to try again. Throws std::runtime_error if the connection fails after that.
  std::optional<HttpResponse> forward(const HttpRequest& request) const;
  // The same for any node.
  std::optional<HttpResponse> send_to(const replication::Target& target, Service service,
                                      const HttpRequest& request) const;

 private:
  PeerLoops& loops_;
  Latest<std::string> leader_;
};

}  // namespace leveret::server
