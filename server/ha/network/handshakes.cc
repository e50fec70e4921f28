#include "server/ha/network/handshakes.h"

#include <algorithm>
#include <cstddef>
#include <utility>

#include "queue/store/records/record.h"
#include "server/ha/network/tcp_state.h"
#include "server/runtime/process/log_area.h"

namespace leveret::server {
namespace {

// The limit on pending connections. It is twice what the relays of eight followers can open at
// once, so tunnels never cause an eviction.
constexpr std::size_t kIncomingMax = 1024;
constexpr std::size_t kTunnelRequestMax = 256 * 1024;
constexpr MonotonicMs kFirstMessageMs = 5000;
constexpr MonotonicMs kLinkConnectMs = 1000;
constexpr MonotonicMs kLinkHandshakeMs = 3000;
constexpr MonotonicMs kSecondAttemptMs = 100;

}  // namespace

Handshakes::Handshakes(Loop& loop, const std::shared_ptr<const TlsContext>& tls,
                       Callbacks callbacks)
    : loop_(loop), tls_(tls), callbacks_(std::move(callbacks)), dialer_(loop, tls) {}

void Handshakes::watch(ConnectionId id, Transport& transport) {
  transport.socket().watch(loop_, [this, id](Socket::Ready) {
    if (const auto in = incoming_.find(id); in != incoming_.end())
      return serve_incoming(id, in->second);
    serve_outgoing(id, outgoing_.at(id));
  });
}

void Handshakes::accept(int descriptor) {
  loop_.post([this, descriptor](Loop&) { add_incoming(descriptor); });
}

void Handshakes::add_incoming(int descriptor) {
  if (incoming_.size() >= kIncomingMax) {
    // A host that floods this port displaces only its own connections.
    const auto busiest = std::max_element(
        incoming_by_host_.begin(), incoming_by_host_.end(),
        [](const auto& one, const auto& other) { return one.second.size() < other.second.size(); });
    take_incoming(*busiest->second.begin());
  }
  probe_when_idle(descriptor);
  auto transport = std::make_unique<TlsTransport>(std::make_unique<TcpTransport>(descriptor), tls_);
  const ConnectionId id(++last_id_);
  watch(id, *transport);
  incoming_by_host_[transport->peer().host].insert(id);
  incoming_.emplace(id, Incoming{std::move(transport)});
  loop_.call_at(loop_.now() + kFirstMessageMs, [this, id](Loop&) {
    if (incoming_.contains(id)) take_incoming(id);
  });
}

void Handshakes::serve_incoming(ConnectionId id, Incoming& incoming) {
  constexpr std::size_t kReadBytes = 4096;
  Buffer& input = incoming.input;
  const Transport::Result read = incoming.transport->read(input.prepare(kReadBytes), kReadBytes);
  input.commit(read.bytes);
  if (read.status > Transport::Status::kWait) return report_refusal(*take_incoming(id).transport);
  if (read.status == Transport::Status::kMore) incoming.transport->socket().read_again();
  if (input.size() <= 4) return;
  if (input.view()[4] != static_cast<char>(TunnelRequest::kKind)) {
    Incoming link = take_incoming(id);
    return callbacks_.link(
        std::make_shared<OpenedLink>(OpenedLink{std::move(link.transport), std::move(link.input)}));
  }
  const std::size_t size = queue::store::get_u32(input.data());
  if (size <= kTunnelRequestMax && input.size() < 4 + size) return;
  Incoming tunnel = take_incoming(id);
  if (size > kTunnelRequestMax) return;
  const auto request = replication::decode<TunnelRequest>(tunnel.input.view().substr(4, size));
  if (request && request->service.known()) open_tunnel(*request, std::move(tunnel.transport));
}

void Handshakes::report_refusal(const TlsTransport& transport) {
  if (!transport.handshake_was_refused() || loop_.now() < report_refusal_at_) return;
  report_refusal_at_ = loop_.now() + 60'000;
  log_of(LogArea::kCluster)
      .warn("{} is refused, since it does not know the secret ({})", transport.peer().host,
            transport.problem());
}

void Handshakes::open_tunnel(const TunnelRequest& request,
                             std::unique_ptr<TlsTransport> transport) {
  OutputQueue answer;
  answer.buffer().append(&kTunnelOpen, 1);
  if (callbacks_.takes_tunnel(request) &&
      transport->write(answer).status == Transport::Status::kMore)
    callbacks_.tunnel(request, std::move(transport));
}

Handshakes::Incoming Handshakes::take_incoming(ConnectionId id) {
  Incoming incoming = std::move(incoming_.extract(id).mapped());
  const auto of_host = incoming_by_host_.find(incoming.transport->peer().host);
  of_host->second.erase(id);
  if (of_host->second.empty()) incoming_by_host_.erase(of_host);
  incoming.transport->socket().unwatch();
  return incoming;
}

void Handshakes::dial(const config::PeerAddress& to, OnLink done) {
  loop_.post([this, to, done = std::move(done)](Loop&) { add_outgoing({to, done}); });
}

void Handshakes::add_outgoing(Outgoing outgoing) {
  const ConnectionId id(++last_id_);
  Outgoing& added = outgoing_.emplace(id, std::move(outgoing)).first->second;
  std::string problem;
  added.transport = dialer_.dial(added.to, &problem);
  if (!added.transport) return fail_outgoing(id, problem);
  added.until = loop_.now() + kLinkConnectMs;
  watch(id, *added.transport);
  check_later(id);
}

void Handshakes::check_later(ConnectionId id) {
  loop_.call_at(loop_.now() + kSecondAttemptMs, [this, id](Loop&) {
    const auto at = outgoing_.find(id);
    if (at == outgoing_.end()) return;
    Outgoing& outgoing = at->second;
    if (loop_.now() >= outgoing.until ||
        (outgoing.is_connected && is_retransmitting(outgoing.transport->descriptor())))
      return fail_outgoing(id, "no answer");
    if (!outgoing.is_connected) {
      std::string ignored;
      outgoing.second_attempt = dialer_.dial(outgoing.to, &ignored);
      if (outgoing.second_attempt) watch(id, *outgoing.second_attempt);
    }
    check_later(id);
  });
}

void Handshakes::serve_outgoing(ConnectionId id, Outgoing& outgoing) {
  if (!outgoing.is_connected) {
    if (is_connecting(outgoing.transport->descriptor())) {
      outgoing.transport->socket().await_output();
      if (!outgoing.second_attempt || is_connecting(outgoing.second_attempt->descriptor())) return;
      std::swap(outgoing.transport, outgoing.second_attempt);
    }
    outgoing.second_attempt.reset();
    if (!is_established(outgoing.transport->descriptor()))
      return fail_outgoing(id, "nothing listens there");
    outgoing.is_connected = true;
    outgoing.until = loop_.now() + kLinkHandshakeMs;
  }
  const Transport::Status status = outgoing.transport->continue_handshake();
  if (status == Transport::Status::kWait) return;
  if (status != Transport::Status::kMore) {
    return fail_outgoing(id, outgoing.transport->handshake_was_refused()
                                 ? "it has another secret, or is not a Leveret node (" +
                                       outgoing.transport->problem() + ")"
                                 : "it closed the connection during the TLS handshake");
  }
  outgoing.transport->socket().unwatch();
  Outgoing opened = std::move(outgoing_.extract(id).mapped());
  opened.done(std::make_shared<OpenedLink>(OpenedLink{std::move(opened.transport)}));
}

void Handshakes::fail_outgoing(ConnectionId id, const std::string& problem) {
  const OnLink done = std::move(outgoing_.extract(id).mapped().done);
  done(std::make_shared<OpenedLink>(OpenedLink{nullptr, {}, problem}));
}

}  // namespace leveret::server
