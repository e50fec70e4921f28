#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>

#include "server/ha/network/handshakes.h"

namespace leveret::server {

// Sends and receives the messages between nodes, over connections that Handshakes has opened. A
// connection is opened when there is something to send. A message that does not fit into the output
// buffer is dropped, so a hung node costs the others a bounded amount of memory and no time.
//
// Home loop: the one given.
class Links {
 public:
  // Each lane to an address has its own connection, so heartbeats do not wait behind log entries.
  enum class Lane : std::uint8_t { kUrgent, kBulk };
  // `route` can be passed to send() while that connection lasts.
  using Receive = std::function<void(const std::string& route, std::string_view message)>;

  // `output_max`: bytes that may wait for one connection. `own` must outlive this object.
  // A standby has no node name, and takes the rest of its identity from its source.
  Links(Loop& loop, Handshakes& handshakes, OwnIdentity& own, std::size_t output_max,
        Receive receive);

  // Any thread.
  void accept(std::shared_ptr<OpenedLink> opened);
  // `to`: a Target, or a route. The route of an incoming connection has no lanes.
  // `tail` is appended to the message.
  void send(const std::string& to, Lane lane, std::string_view message, std::string_view tail = {});
  // Records that this Target has just sent a message on `route`. That route is used
  // instead of this node's own connections to the target while those are down.
  void heard(const std::string& target, const std::string& route);
  // The IP address from which that node connects. Empty if it is unknown, or if another node
  // connects from the same one.
  std::string source_host_of(const std::string& target) const;

 private:
  struct Outbox {
    void add(std::string_view message, std::string_view tail, std::size_t most);

    OutputQueue bytes;
    bool overflows = false;
  };
  struct Link {
    std::string route;  // for an outgoing connection, this is the target
    std::unique_ptr<TlsTransport> transport;
    Buffer input;
    Outbox output = {};
    bool is_stalled = false;
    MonotonicMs check_stall_at = 0;
    // The other side closes a link that this one has refused, after it has read the reason.
    replication::Admission admission = replication::Admission::kAccepted;
  };
  // This node's own connection for one lane.
  struct Outlet {
    ConnectionId link;  // the link may have been closed since
    bool is_dialing = false;
    bool has_failed = false;  // the last attempt to connect has failed
    MonotonicMs dial_at = 0;
    Outbox waiting;  // messages that wait for the current attempt
  };
  struct Destination {
    Outlet& outlet(Lane lane) { return outlets.at(static_cast<std::size_t>(lane)); }

    std::array<Outlet, 2> outlets;
    std::string last_error;  // kept so that the same error is logged only once
    // The incoming connection on which that node was last heard.
    ConnectionId reverse_link;
    MonotonicMs heard_at = 0;
    std::string source_host;
    bool has_refused = false;  // another machine has answered there
  };

  ConnectionId add(std::string route, OpenedLink& opened);
  // True if the link exists and its data gets through.
  bool works(ConnectionId id);
  void enqueue(ConnectionId id, Lane lane, std::string_view message, std::string_view tail = {});
  void dial(const std::string& target, Lane lane);
  void on_dialed(const std::string& target, Lane lane, OpenedLink& opened);
  void serve(ConnectionId id);
  // These two return false if the link is gone.
  bool take_hello(ConnectionId id, Link& link, const replication::Hello& hello);
  bool take_messages(ConnectionId id, Link& link);
  void write(ConnectionId id);
  void close(ConnectionId id, const std::string& why);
  void log_recovery(const std::string& target);
  void log_link_error(const std::string& target, const std::string& what);

  Loop& loop_;
  Handshakes& handshakes_;
  OwnIdentity& own_;
  const std::size_t output_max_;
  const Receive receive_;
  std::uint64_t last_id_ = 0;
  std::map<ConnectionId, Link> links_;
  std::map<std::string, ConnectionId> incoming_;     // by route
  std::map<std::string, Destination> destinations_;  // by target
  std::set<ConnectionId> write_first_, write_next_;
};

}  // namespace leveret::server
