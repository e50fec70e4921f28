#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>

#include "server/ha/network/dialer.h"
#include "server/ha/network/tunnel.h"

namespace leveret::server {

// A connection to another node whose TLS handshake is complete. No loop watches its socket.
struct OpenedLink {
  std::unique_ptr<TlsTransport> transport;  // null: the attempt has failed
  Buffer input = {};                        // bytes that were read already
  std::string problem = {};                 // why it has failed; may be empty
};

// Opens the connections between nodes on a thread of its own, so that TLS handshakes cannot delay a
// heartbeat. The first message of an incoming connection decides whether it becomes a link or a
// tunnel. Nothing is read from a peer that does not know the secret.
//
// Home loop: the one given. All callbacks run there.
class Handshakes {
 public:
  using OnLink = std::function<void(std::shared_ptr<OpenedLink>)>;
  struct Callbacks {
    OnLink link;  // receives each incoming link
    std::function<bool(const TunnelRequest&)> takes_tunnel;
    std::function<void(const TunnelRequest&, std::unique_ptr<Transport>)> tunnel;
  };

  Handshakes(Loop& loop, const std::shared_ptr<const TlsContext>& tls, Callbacks callbacks);

  // Any thread. Takes ownership of the socket.
  void accept(int descriptor);
  // Any thread. Calls `done` exactly once, unless the loop stops first.
  void dial(const config::PeerAddress& to, OnLink done);

 private:
  struct Incoming {
    std::unique_ptr<TlsTransport> transport;
    Buffer input = {};
  };
  struct Outgoing {
    config::PeerAddress to;
    OnLink done;
    MonotonicMs until = 0;
    std::unique_ptr<TlsTransport> transport = nullptr;
    // TCP repeats a lost SYN only after a second. So until one socket is connected, a second one
    // races the first and is replaced frequently. The first one wins on a slow network.
    std::unique_ptr<TlsTransport> second_attempt = nullptr;
    bool is_connected = false;
  };

  void watch(ConnectionId id, Transport& transport);
  void add_incoming(int descriptor);
  void serve_incoming(ConnectionId id, Incoming& incoming);
  void report_refusal(const TlsTransport& transport);
  void open_tunnel(const TunnelRequest& request, std::unique_ptr<TlsTransport> transport);
  // Removes the connection, which is closed unless the caller keeps it.
  Incoming take_incoming(ConnectionId id);

  void add_outgoing(Outgoing outgoing);
  void check_later(ConnectionId id);
  void serve_outgoing(ConnectionId id, Outgoing& outgoing);
  void fail_outgoing(ConnectionId id, const std::string& problem);

  Loop& loop_;
  const std::shared_ptr<const TlsContext> tls_;
  const Callbacks callbacks_;
  Dialer dialer_;
  std::uint64_t last_id_ = 0;
  std::map<ConnectionId, Incoming> incoming_;
  std::map<std::string, std::set<ConnectionId>> incoming_by_host_;
  std::map<ConnectionId, Outgoing> outgoing_;
  MonotonicMs report_refusal_at_ = 0;
};

}  // namespace leveret::server
