#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>

#include "server/ha/network/dialer.h"
#include "server/ha/network/tunnel.h"

namespace leveret::server {

// Copies the bytes of a follower's clients to the leader and back, through one tunnel for each
// client. A side is not read until the other side has taken the previous data, so backpressure
// works as on a direct connection. A client waits up to five seconds for a leader, and is closed
// when that leader is replaced. Only a few tunnels are opened at a time, and the other clients wait
// in order.
//
// Home loop: the one given.
class Relay {
 public:
  // `own` must outlive this object.
  Relay(Loop& loop, const std::shared_ptr<const TlsContext>& tls, const OwnIdentity& own);

  void accept(Service service, std::unique_ptr<Transport> client);
  // `target` is the text of a Target, or empty if no leader serves.
  void set_leader(const std::string& target);
  // Calls then() as soon as no data waits for any client.
  void when_delivered(const std::function<void()>& then);

 private:
  static constexpr MonotonicMs kNoDeadline = INT64_MAX;

  struct Pair {
    enum class Phase : std::uint8_t {
      kGreeting,  // waits for the client's first bytes, after its TLS handshake and PROXY header
      kWaiting,   // waits for a leader, or for its turn to dial
      kDialing,
      kSplicing,
      kClosing,   // the client has gone, and the leader has yet to close the tunnel
      kFlushing,  // the tunnel has ended, and the kernel has more for the client
    };

    Service service = Service::kAmqp;
    std::unique_ptr<Transport> client;
    Phase phase = Phase::kGreeting;
    MonotonicMs until = kNoDeadline;  // see set_deadline()
    std::unique_ptr<TlsTransport> leader = nullptr;
    std::string dialed = {};
    MonotonicMs dialed_at = 0;
    MonotonicMs tunnel_ended_at = 0;
    OutputQueue request = {}, to_leader = {}, to_client = {};
  };
  enum class CopyResult : std::uint8_t { kOpen, kSourceEnded, kTargetEnded };

  enum class Direction : std::uint8_t { kToLeader, kToClient };

  // `of_input`: where the socket's input goes.
  void watch(ConnectionId id, Socket& socket, Direction of_input);
  void serve(ConnectionId id);
  // These return false if the pair cannot stay in its phase.
  bool greet(ConnectionId id, Pair& pair);
  bool splice(ConnectionId id, Pair& pair);
  bool close_tunnel(Pair& pair);
  bool flush_client(ConnectionId id, Pair& pair);
  CopyResult copy_bytes(Transport& from, OutputQueue& queue, Transport& to);

  void wait_for_turn(ConnectionId id, Pair& pair);
  void restart_dialing();
  void dial_waiting();
  void await_tunnel(ConnectionId id, Pair& pair);
  void remove(ConnectionId id);

  void set_deadline(ConnectionId id, Pair& pair, MonotonicMs until);
  void check_soon();
  void check_deadlines();

  Loop& loop_;
  Dialer dialer_;
  const OwnIdentity& own_;
  std::string leader_;
  std::uint64_t last_id_ = 0;
  std::map<ConnectionId, Pair> pairs_;
  std::set<ConnectionId> waiting_, dialing_;  // the pairs in these phases, oldest first
  std::set<std::pair<MonotonicMs, ConnectionId>> deadlines_;
  MonotonicMs dial_at_ = 0;    // a failed attempt pauses all dialing until then
  MonotonicMs opened_at_ = 0;  // when the last tunnel was opened
  MonotonicMs leader_changed_at_ = 0;
  bool checks_soon_ = false;
};

}  // namespace leveret::server
