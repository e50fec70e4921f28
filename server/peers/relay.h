#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>

#include "server/loop/socket_events.h"
#include "server/peers/dialer.h"
#include "server/peers/tunnel.h"

namespace leveret::server {

// Carries the bytes of a follower's clients to the leader and back, each through a tunnel of its
// own. A side is not read while the other has not taken what came before, so back pressure is as
// without it. A client waits up to five seconds for a leader, and is closed when that one goes.
//
// Home loop: the one given, which sleeps in this.
class Relay {
 public:
  Relay(Loop& loop, const std::shared_ptr<const TlsContext>& tls);

  void accept(Service service, std::shared_ptr<Transport> client);
  // HOST:PORT; empty: no leader serves.
  void set_leader(const std::string& address);

 private:
  struct Pair {
    enum class Phase : std::uint8_t {
      kGreeting,  // the client's first bytes, and its handshake, say who it is
      kWaiting,   // for a leader
      kDialing,
      kSplicing,
    };

    Service service = Service::kAmqp;
    std::shared_ptr<Transport> client;
    MonotonicMs until = 0;
    Phase phase = Phase::kGreeting;
    std::unique_ptr<TlsTransport> leader = nullptr;
    std::string dialed = {};
    MonotonicMs dial_at = 0;
    OutputQueue request = {}, to_leader = {}, to_client = {};
  };

  void serve(ConnectionId id);
  // These return false if the pair is over.
  bool greet(ConnectionId id, Pair& pair);
  bool carry(ConnectionId id, Transport& from, OutputQueue& queue, Transport& to);
  void dial(ConnectionId id, Pair& pair);
  void await_tunnel(Pair& pair);
  void watch(ConnectionId id);
  void look_at_watched();

  Loop& loop_;
  SocketEvents events_;
  Dialer dialer_;
  std::string leader_;
  std::uint64_t last_id_ = 0;
  std::map<ConnectionId, Pair> pairs_;
  std::set<ConnectionId> watched_;  // have a deadline
  bool looks_ = false;
};

}  // namespace leveret::server
