#include "server/ha/network/relay.h"

#include <algorithm>
#include <cstddef>
#include <utility>

#include "server/runtime/process/log_area.h"

namespace leveret::server {
namespace {

constexpr MonotonicMs kGreetingMs = 10'000;
constexpr MonotonicMs kHoldMs = 5000;
constexpr MonotonicMs kRelayPollMs = 20;
// A leader that hands over has this long to send connection.close to its relayed clients.
constexpr MonotonicMs kHandoverGraceMs = 300;
// A leader that throttles a client may take this long to read the end of its stream.
constexpr MonotonicMs kTunnelClosingMs = 30'000;
// At most this many tunnels are opened at a time, so the leader's other handshakes do not wait
// long.
constexpr std::size_t kDialingMax = 64;
// One socket is read at most this often before the other sockets are served.
constexpr int kRelayReadsMax = 4;

// Releases an empty buffer, so that an idle pair holds no memory.
Transport::Result read_for_relay(OutputQueue& queue, Transport& from) {
  constexpr std::size_t kReadBytes = 64 * 1024;
  const Transport::Result read = from.read(queue.buffer().prepare(kReadBytes), kReadBytes);
  queue.buffer().commit(read.bytes);
  if (queue.empty()) queue.release();
  return read;
}

}  // namespace

Relay::Relay(Loop& loop, const std::shared_ptr<const TlsContext>& tls, const OwnIdentity& own)
    : loop_(loop), dialer_(loop, tls, [this] { restart_dialing(); }), own_(own) {
  loop.at(Step::kAnswer, [this] { dial_waiting(); });
}

void Relay::accept(Service service, std::unique_ptr<Transport> client) {
  loop_.assert_home();
  const ConnectionId id(++last_id_);
  watch(id, client->socket(), Direction::kToLeader);
  Pair& pair = pairs_.emplace(id, Pair{service, std::move(client)}).first->second;
  set_deadline(id, pair, loop_.now() + kGreetingMs);
}

void Relay::set_leader(const std::string& target) {
  loop_.assert_home();
  if (std::exchange(leader_, target) == target) return;
  restart_dialing();
  leader_changed_at_ = loop_.now();
  for (auto& [id, pair] : pairs_) {
    if (pair.phase != Pair::Phase::kSplicing) continue;
    set_deadline(id, pair,
                 pair.dialed == leader_ ? kNoDeadline
                                        : std::min(pair.until, loop_.now() + kHandoverGraceMs));
  }
}

// While a pair is open, an event concerns only one direction. Its end concerns both.
void Relay::watch(ConnectionId id, Socket& socket, Direction of_input) {
  socket.watch(loop_, [this, id, of_input](Socket::Ready what) {
    const auto at = pairs_.find(id);
    if (at != pairs_.end() && at->second.phase == Pair::Phase::kSplicing) {
      Pair& pair = at->second;
      const bool is_to_leader =
          (of_input == Direction::kToLeader) == (what == Socket::Ready::kInput);
      const CopyResult copied = is_to_leader
                                    ? copy_bytes(*pair.client, pair.to_leader, *pair.leader)
                                    : copy_bytes(*pair.leader, pair.to_client, *pair.client);
      if (copied == CopyResult::kOpen) return;
    }
    serve(id);
  });
}

void Relay::serve(ConnectionId id) {
  const auto at = pairs_.find(id);
  if (at == pairs_.end()) return;
  Pair& pair = at->second;
  bool is_open = true;
  if (pair.phase == Pair::Phase::kGreeting) is_open = greet(id, pair);
  if (pair.phase == Pair::Phase::kDialing) await_tunnel(id, pair);
  if (pair.phase == Pair::Phase::kSplicing && !splice(id, pair))
    pair.phase = Pair::Phase::kFlushing;
  if (pair.phase == Pair::Phase::kFlushing && pair.leader) {
    std::exchange(pair.leader, nullptr)->abort();
    pair.tunnel_ended_at = loop_.now();
  }
  if (pair.phase == Pair::Phase::kFlushing) is_open = flush_client(id, pair);
  if (pair.phase == Pair::Phase::kClosing) is_open = close_tunnel(pair);
  if (!is_open) remove(id);
}

bool Relay::greet(ConnectionId id, Pair& pair) {
  const Transport::Result read = read_for_relay(pair.to_leader, *pair.client);
  if (read.bytes == 0) return read.status == Transport::Status::kWait;
  set_deadline(id, pair, loop_.now() + kHoldMs);
  wait_for_turn(id, pair);
  return true;
}

void Relay::wait_for_turn(ConnectionId id, Pair& pair) {
  pair.phase = Pair::Phase::kWaiting;
  pair.leader.reset();
  dialing_.erase(id);
  waiting_.insert(id);
}

void Relay::restart_dialing() {
  dial_at_ = 0;
  for (const ConnectionId id : std::exchange(dialing_, {})) wait_for_turn(id, pairs_.at(id));
}

void Relay::dial_waiting() {
  if (waiting_.empty() || loop_.now() < dial_at_) return;
  const auto target = replication::Target::parse(leader_);
  const auto address = config::PeerAddress::parse(target.address);
  const auto own = own_.get();
  while (address && !waiting_.empty() && dialing_.size() < kDialingMax) {
    const ConnectionId id = *waiting_.begin();
    Pair& pair = pairs_.at(id);
    std::string problem;
    pair.leader = dialer_.dial(*address, &problem);
    if (!pair.leader) {
      dial_at_ = loop_.now() + kRelayPollMs;
      return;
    }
    watch(id, pair.leader->socket(), Direction::kToClient);
    waiting_.erase(id);
    dialing_.insert(id);
    pair.phase = Pair::Phase::kDialing;
    pair.dialed = leader_;
    pair.dialed_at = loop_.now();
    const Peer& client = pair.client->peer();
    const TunnelRequest request{pair.service, client, client.tls ? *client.tls : TlsInfo(),
                                own->node, own->with_node(target.node)};
    pair.request.release();
    append_framed(replication::encode(request), pair.request.buffer());
  }
}

// No client data is sent before the leader has accepted the tunnel, so another leader can be tried.
void Relay::await_tunnel(ConnectionId id, Pair& pair) {
  Transport::Result result{0, pair.leader->continue_handshake()};
  if (result.status == Transport::Status::kMore)
    result.status = pair.leader->write(pair.request).status;
  char answer = 0;
  if (result.status == Transport::Status::kMore) result = pair.leader->read(&answer, 1);
  if (answer == kTunnelOpen) {
    pair.phase = Pair::Phase::kSplicing;
    pair.request.release();
    dialing_.erase(id);
    opened_at_ = loop_.now();
    set_deadline(id, pair, kNoDeadline);
  } else if (result.status != Transport::Status::kWait) {
    wait_for_turn(id, pair);
    dial_at_ = loop_.now() + kRelayPollMs;
  }
}

bool Relay::splice(ConnectionId id, Pair& pair) {
  const CopyResult down = copy_bytes(*pair.leader, pair.to_client, *pair.client);
  if (down == CopyResult::kSourceEnded) return false;
  if (down == CopyResult::kOpen) {
    const CopyResult up = copy_bytes(*pair.client, pair.to_leader, *pair.leader);
    if (up != CopyResult::kSourceEnded) return up == CopyResult::kOpen || !pair.to_client.empty();
  } else {
    // The client has gone, but the leader still gets what has arrived from it.
    while (read_for_relay(pair.to_leader, *pair.client).bytes > 0) continue;
  }
  pair.phase = Pair::Phase::kClosing;
  pair.client.reset();
  set_deadline(id, pair, loop_.now() + kTunnelClosingMs);
  return true;
}

Relay::CopyResult Relay::copy_bytes(Transport& from, OutputQueue& queue, Transport& to) {
  bool is_drained = false;
  for (int i = 0; i < kRelayReadsMax; ++i) {
    const Transport::Status written =
        queue.empty() ? Transport::Status::kMore : to.write(queue).status;
    if (written != Transport::Status::kMore)
      return written == Transport::Status::kWait ? CopyResult::kOpen : CopyResult::kTargetEnded;
    if (is_drained) {
      queue.release();
      return CopyResult::kOpen;
    }
    const Transport::Result read = read_for_relay(queue, from);
    is_drained = read.status == Transport::Status::kWait;
    if (read.bytes == 0)
      return read.status == Transport::Status::kWait ? CopyResult::kOpen : CopyResult::kSourceEnded;
  }
  from.socket().read_again();
  return CopyResult::kOpen;
}

// Closing the socket while deliveries still arrive would reset the connection, and the leader would
// take that for the loss of this node. So the relay discards them until the leader closes.
bool Relay::close_tunnel(Pair& pair) {
  Transport::Status written = pair.leader->write(pair.to_leader).status;
  if (written == Transport::Status::kMore) written = pair.leader->end_output();
  if (written == Transport::Status::kLost) return false;
  for (int i = 0; i < kRelayReadsMax; ++i) {
    pair.to_client.buffer().clear();
    const Transport::Result read = read_for_relay(pair.to_client, *pair.leader);
    if (read.bytes == 0) return read.status == Transport::Status::kWait;
  }
  pair.leader->socket().read_again();
  return true;
}

// Any input after the close, even a heartbeat, would make the kernel drop the unsent output.
bool Relay::flush_client(ConnectionId id, Pair& pair) {
  // A client that sends more than heartbeats must learn soon that nobody gets its requests.
  constexpr std::size_t kHeartbeatBytesMax = 64;
  const Transport::Result read = read_for_relay(pair.to_leader, *pair.client);
  if (read.bytes == 0 && read.status != Transport::Status::kWait) return false;
  set_deadline(id, pair, loop_.now() + kRelayPollMs);
  return pair.to_leader.size() <= kHeartbeatBytesMax && pair.client->socket().unsent_bytes() > 0 &&
         loop_.now() < pair.tunnel_ended_at + kTunnelClosingMs;
}

void Relay::when_delivered(const std::function<void()>& then) {
  loop_.assert_home();
  const auto has_output = [](const auto& entry) {
    const Pair& pair = entry.second;
    return pair.client && (!pair.to_client.empty() || pair.client->socket().unsent_bytes() > 0);
  };
  if (std::ranges::none_of(pairs_, has_output)) return then();
  loop_.call_at(loop_.now() + kRelayPollMs, [this, then](Loop&) { when_delivered(then); });
}

void Relay::remove(ConnectionId id) {
  Pair& pair = pairs_.at(id);
  // Only close_tunnel() sends close_notify, which tells the leader that the client has gone.
  if (pair.leader) pair.leader->abort();
  set_deadline(id, pair, kNoDeadline);
  waiting_.erase(id);
  dialing_.erase(id);
  pairs_.erase(id);
}

void Relay::set_deadline(ConnectionId id, Pair& pair, MonotonicMs until) {
  deadlines_.erase({pair.until, id});
  pair.until = until;
  if (until == kNoDeadline) return;
  deadlines_.emplace(until, id);
  check_soon();
}

// Waiting pairs have deadlines, so this timer also wakes the loop when a pause in dialing is over.
void Relay::check_soon() {
  if (!deadlines_.empty() && !std::exchange(checks_soon_, true))
    loop_.call_at(loop_.now() + kRelayPollMs, [this](Loop&) { check_deadlines(); });
}

void Relay::check_deadlines() {
  std::size_t cut_off = 0;
  std::size_t unserved = 0;
  while (!deadlines_.empty() && deadlines_.begin()->first <= loop_.now()) {
    const ConnectionId id = deadlines_.begin()->second;
    Pair& pair = pairs_.at(id);
    if (pair.phase == Pair::Phase::kFlushing && flush_client(id, pair)) continue;
    const bool waits = pair.phase == Pair::Phase::kWaiting || pair.phase == Pair::Phase::kDialing;
    // While the leader takes other clients, this one only has to wait for its turn. An attempt
    // that hangs although others succeed begins again.
    if (waits && loop_.now() < opened_at_ + kHoldMs) {
      if (pair.phase == Pair::Phase::kDialing && loop_.now() >= pair.dialed_at + kHoldMs)
        wait_for_turn(id, pair);
      set_deadline(id, pair, opened_at_ + kHoldMs);
      continue;
    }
    // A slow client still gets what the former leader has sent. It may not use acks.
    if (pair.phase == Pair::Phase::kSplicing && !pair.to_client.empty() &&
        loop_.now() < leader_changed_at_ + kTunnelClosingMs) {
      set_deadline(id, pair, loop_.now() + kHandoverGraceMs);
      continue;
    }
    if (pair.phase == Pair::Phase::kSplicing) {
      ++cut_off;
      pair.phase = Pair::Phase::kFlushing;
      serve(id);
      continue;
    }
    if (waits) ++unserved;
    remove(id);
  }
  checks_soon_ = false;
  check_soon();
  // These clients get no reason and no leader knows of them, so this log is their only trace.
  auto& log = log_of(LogArea::kCluster);
  if (cut_off > 0) log.warn("connections closed because their leader is unreachable: {}", cut_off);
  if (unserved > 0)
    log.warn("connections closed after {} s without a leader: {}", kHoldMs / 1000, unserved);
}

}  // namespace leveret::server
