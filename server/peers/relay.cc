#include "server/peers/relay.h"

#include <cstddef>
#include <utility>

#include "server/process/log_area.h"

namespace leveret::server {
namespace {

constexpr MonotonicMs kGreetingMs = 10'000;
constexpr MonotonicMs kHoldMs = 5000;
constexpr MonotonicMs kDialingMs = 1000;
constexpr MonotonicMs kLookMs = 20;
// A leader that hands over says good-bye to its clients meanwhile.
constexpr MonotonicMs kFarewellMs = 300;
constexpr MonotonicMs kNoDeadline = INT64_MAX;

// An idle pair holds no memory.
Transport::Result read_for_relay(OutputQueue& queue, Transport& from) {
  constexpr std::size_t kReadBytes = 64 * 1024;
  const Transport::Result read = from.read(queue.buffer().prepare(kReadBytes), kReadBytes);
  queue.buffer().commit(read.bytes);
  if (queue.empty()) queue.release();
  return read;
}

}  // namespace

Relay::Relay(Loop& loop, const std::shared_ptr<const TlsContext>& tls)
    : loop_(loop), dialer_(loop, tls) {
  loop.sleep_in(events_);
  loop.at(Step::kRead, [this] {
    while (const SocketEvents::Event* event = events_.next()) serve(event->id);
  });
}

void Relay::accept(Service service, std::shared_ptr<Transport> client) {
  loop_.assert_home();
  const ConnectionId id(++last_id_);
  if (!events_.watch(client->descriptor(), id)) return;
  pairs_.emplace(id, Pair{service, std::move(client), loop_.now() + kGreetingMs});
  watch(id);
}

void Relay::set_leader(const std::string& address) {
  loop_.assert_home();
  if (std::exchange(leader_, address) == address) return;
  for (auto& [id, pair] : pairs_) {
    if (pair.phase == Pair::Phase::kDialing) pair.dial_at = 0;
    if (pair.phase != Pair::Phase::kSplicing) continue;
    pair.until =
        pair.dialed == leader_ ? kNoDeadline : std::min(pair.until, loop_.now() + kFarewellMs);
    watch(id);
  }
}

void Relay::watch(ConnectionId id) {
  watched_.insert(id);
  if (!std::exchange(looks_, true))
    loop_.call_at(loop_.now() + kLookMs, [this](Loop&) { look_at_watched(); });
}

void Relay::look_at_watched() {
  looks_ = false;
  std::size_t cut_off = 0;
  std::size_t unserved = 0;
  for (const ConnectionId id : std::exchange(watched_, {})) {
    const auto at = pairs_.find(id);
    if (at == pairs_.end() || at->second.until == kNoDeadline) continue;
    Pair& pair = at->second;
    if (loop_.now() >= pair.until) {
      if (pair.phase == Pair::Phase::kSplicing) {
        ++cut_off;
      } else if (pair.phase != Pair::Phase::kGreeting) {
        ++unserved;
      }
      pairs_.erase(at);
      continue;
    }
    if (pair.phase == Pair::Phase::kWaiting ||
        (pair.phase == Pair::Phase::kDialing && loop_.now() >= pair.dial_at))
      dial(id, pair);
    watch(id);
  }
  // Such a client gets no reason, and no leader knows of it.
  auto& log = log_of(LogArea::kCluster);
  if (cut_off > 0) log.warn("connections closed because their leader is not heard: {}", cut_off);
  if (unserved > 0)
    log.warn("connections closed after {} s without a leader: {}", kHoldMs / 1000, unserved);
}

// Both sockets of a pair have its id, and an event of either lets all move that can.
void Relay::serve(ConnectionId id) {
  const auto at = pairs_.find(id);
  if (at == pairs_.end()) return;
  Pair& pair = at->second;
  if (pair.phase == Pair::Phase::kDialing) await_tunnel(pair);
  const bool goes_on = pair.phase == Pair::Phase::kGreeting
                           ? greet(id, pair)
                           : pair.phase != Pair::Phase::kSplicing ||
                                 (carry(id, *pair.leader, pair.to_client, *pair.client) &&
                                  carry(id, *pair.client, pair.to_leader, *pair.leader));
  if (!goes_on) pairs_.erase(at);
}

bool Relay::greet(ConnectionId id, Pair& pair) {
  const Transport::Result read = read_for_relay(pair.to_leader, *pair.client);
  if (read.bytes == 0) return read.status == Transport::Status::kWait;
  pair.until = loop_.now() + kHoldMs;
  dial(id, pair);
  return true;
}

void Relay::dial(ConnectionId id, Pair& pair) {
  pair.phase = Pair::Phase::kWaiting;
  const auto address = config::PeerAddress::parse(leader_);
  std::string problem;
  pair.leader = address ? dialer_.dial(*address, &problem) : nullptr;
  if (!pair.leader || !events_.watch(pair.leader->descriptor(), id)) return;
  pair.phase = Pair::Phase::kDialing;
  pair.dialed = leader_;
  pair.dial_at = loop_.now() + kDialingMs;
  const Peer& client = pair.client->peer();
  pair.request.release();
  append_framed(replication::encode(
                    TunnelRequest{pair.service, client, client.tls ? *client.tls : TlsFacts()}),
                pair.request.buffer());
}

// No byte of the client leaves before the leader has agreed, so another leader can be tried.
void Relay::await_tunnel(Pair& pair) {
  Transport::Result result{0, pair.leader->shake_hands()};
  if (result.status == Transport::Status::kMore)
    result.status = pair.leader->write(pair.request).status;
  char answer = 0;
  if (result.status == Transport::Status::kMore) result = pair.leader->read(&answer, 1);
  if (answer == kTunnelOpen) {
    pair.phase = Pair::Phase::kSplicing;
    pair.until = pair.dialed == leader_ ? kNoDeadline : loop_.now() + kFarewellMs;
    pair.request.release();
  } else if (result.status != Transport::Status::kWait) {
    pair.phase = Pair::Phase::kWaiting;
    pair.leader.reset();
  }
}

bool Relay::carry(ConnectionId id, Transport& from, OutputQueue& queue, Transport& to) {
  constexpr int kReadsMax = 4;
  for (int i = 0; i < kReadsMax; ++i) {
    const Transport::Status written =
        queue.empty() ? Transport::Status::kMore : to.write(queue).status;
    if (written != Transport::Status::kMore) return written == Transport::Status::kWait;
    const Transport::Result read = read_for_relay(queue, from);
    if (read.bytes == 0) return read.status == Transport::Status::kWait;
  }
  events_.again(id);
  return true;
}

}  // namespace leveret::server
