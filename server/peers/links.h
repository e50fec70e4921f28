#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>

#include "server/loop/socket_events.h"
#include "server/peers/dialer.h"
#include "server/peers/tunnel.h"

namespace leveret::server {

// Messages to and from other nodes, over TLS with the shared secret: nothing is read of who does
// not know it. A connection is made when there is something to send. What a connection cannot take
// is dropped, so a node that hangs costs the others a bounded amount of memory and no time.
//
// Home loop: the one given, which sleeps in this.
class Links {
 public:
  struct Calls {
    // `route`: for send(), while that connection lasts.
    std::function<void(const std::string& route, std::string_view message)> receive;
    // Whether tunnels are taken now, and where they go.
    std::function<bool()> takes_tunnels = [] { return false; };
    std::function<void(Service, std::unique_ptr<Transport>)> tunnel = nullptr;
  };

  // `output_max`: bytes that may wait for one connection.
  Links(Loop& loop, const std::shared_ptr<const TlsContext>& tls, std::size_t output_max,
        Calls calls);

  void accept(int descriptor);
  // `to`: HOST:PORT, or a route.
  void send(const std::string& to, std::string_view message);

 private:
  struct Link {
    std::string route;
    std::unique_ptr<TlsTransport> transport;
    bool is_outgoing = false;
    MonotonicMs handshake_until = 0;  // 0: it is over
    Buffer input = {};
    OutputQueue output = {};
  };
  struct Trouble {
    std::string what;  // as it was logged
    MonotonicMs dial_at = 0;
  };

  ConnectionId add(std::string route, std::unique_ptr<TlsTransport> transport, bool is_outgoing);
  void serve(ConnectionId id);
  // These return false if the link is gone.
  bool shake_hands(ConnectionId id, Link& link);
  bool take_messages(ConnectionId id, Link& link);
  void open_tunnel(ConnectionId id, Link& link, const TunnelRequest& request);
  void write_all();
  void close(ConnectionId id, const std::string& why);
  void note_trouble(const std::string& address, const std::string& what);

  Loop& loop_;
  const std::shared_ptr<const TlsContext> tls_;
  const std::size_t output_max_;
  const Calls calls_;
  SocketEvents events_;
  Dialer dialer_;
  std::uint64_t last_id_ = 0;
  std::map<ConnectionId, Link> links_;
  std::map<std::string, ConnectionId> by_route_;
  std::set<ConnectionId> to_write_;
  std::set<ConnectionId> strangers_;  // incoming, in their handshake
  std::map<std::string, Trouble> troubles_;
  MonotonicMs tell_refusal_at_ = 0;
};

}  // namespace leveret::server
