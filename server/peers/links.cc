#include "server/peers/links.h"

#include <cstddef>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <utility>

#include "queue/store/record.h"
#include "server/process/log_area.h"

namespace leveret::server {
namespace {

// The list of a million files fits.
constexpr std::size_t kLinkMessageMax = 64U << 20;
constexpr std::size_t kLinkReadBytes = 256 * 1024;
constexpr std::size_t kStrangersMax = 512;
constexpr MonotonicMs kDialAgainMs = 50;

// After a cut TCP would try less and less often; a new connection is there sooner.
void give_up_early(int descriptor) {
  const int timeout_ms = 2000;
  ::setsockopt(descriptor, IPPROTO_TCP, TCP_USER_TIMEOUT, &timeout_ms, sizeof timeout_ms);
}

}  // namespace

Links::Links(Loop& loop, const std::shared_ptr<const TlsContext>& tls, std::size_t output_max,
             Calls calls)
    : loop_(loop),
      tls_(tls),
      output_max_(output_max),
      calls_(std::move(calls)),
      dialer_(loop, tls) {
  loop.sleep_in(events_);
  loop.at(Step::kRead, [this] {
    while (const SocketEvents::Event* event = events_.next()) serve(event->id);
  });
  loop.at(Step::kAnswer, [this] { write_all(); });
}

void Links::accept(int descriptor) {
  loop_.assert_home();
  if (strangers_.size() >= kStrangersMax) close(*strangers_.begin(), "");
  probe_when_idle(descriptor);
  auto transport = std::make_unique<TlsTransport>(std::make_unique<TcpTransport>(descriptor), tls_);
  // In parentheses it is no address, so nobody dials it.
  std::string route =
      "(" + config::PeerAddress{transport->peer().host, transport->peer().port}.text() + ")";
  strangers_.insert(add(std::move(route), std::move(transport), /*is_outgoing=*/false));
}

ConnectionId Links::add(std::string route, std::unique_ptr<TlsTransport> transport,
                        bool is_outgoing) {
  const ConnectionId id(++last_id_);
  // If the kernel has no room for it, the deadline closes it.
  events_.watch(transport->descriptor(), id);
  const MonotonicMs until = loop_.now() + (is_outgoing ? 1000 : 5000);
  by_route_[route] = id;
  links_.emplace(id, Link{std::move(route), std::move(transport), is_outgoing, until});
  loop_.call_at(until, [this, id](Loop&) {
    if (const auto at = links_.find(id); at != links_.end() && at->second.handshake_until != 0)
      close(id, "no answer");
  });
  return id;
}

void Links::send(const std::string& to, std::string_view message) {
  loop_.assert_home();
  if (!by_route_.contains(to)) {
    const auto address = config::PeerAddress::parse(to);
    if (!address || loop_.now() < troubles_[to].dial_at) return;
    std::string problem;
    auto transport = dialer_.dial(*address, &problem);
    if (!transport) return note_trouble(to, problem);
    give_up_early(transport->descriptor());
    add(to, std::move(transport), /*is_outgoing=*/true);
  }
  const ConnectionId id = by_route_.at(to);
  OutputQueue& output = links_.at(id).output;
  if (output.size() > output_max_) return;
  append_framed(message, output.buffer());
  to_write_.insert(id);
}

void Links::serve(ConnectionId id) {
  const auto at = links_.find(id);
  if (at == links_.end()) return;
  Link& link = at->second;
  if (link.handshake_until != 0 && !shake_hands(id, link)) return;
  to_write_.insert(id);
  const Transport::Result read =
      link.transport->read(link.input.prepare(kLinkReadBytes), kLinkReadBytes);
  link.input.commit(read.bytes);
  if (!take_messages(id, link)) return;
  if (read.status == Transport::Status::kMore) events_.again(id);
  if (read.status > Transport::Status::kWait) close(id, "the connection is lost");
}

bool Links::shake_hands(ConnectionId id, Link& link) {
  const Transport::Status status = link.transport->shake_hands();
  if (status == Transport::Status::kWait) return false;
  if (status != Transport::Status::kMore) {
    const std::string problem = link.transport->problem();
    if (!link.is_outgoing && !problem.empty() && loop_.now() >= tell_refusal_at_) {
      tell_refusal_at_ = loop_.now() + 60'000;
      log_of(LogArea::kCluster)
          .warn("{} is refused, since it does not know the secret ({})",
                link.transport->peer().host, problem);
    }
    close(id, problem.empty() ? "nothing listens there"
                              : "it has another secret, or is no Leveret (" + problem + ")");
    return false;
  }
  link.handshake_until = 0;
  strangers_.erase(id);
  if (link.is_outgoing && !std::exchange(troubles_[link.route], {}).what.empty())
    log_of(LogArea::kCluster).info("{} is reached", link.route);
  return true;
}

bool Links::take_messages(ConnectionId id, Link& link) {
  while (link.input.size() >= 4) {
    const std::size_t size = queue::store::get_u32(link.input.data());
    if (size > kLinkMessageMax) {
      close(id, "it has sent too large a message");
      return false;
    }
    if (link.input.size() < 4 + size) break;
    const std::string_view message = link.input.view().substr(4, size);
    if (const auto request = replication::decode<TunnelRequest>(message)) {
      open_tunnel(id, link, *request);
      return false;
    }
    calls_.receive(link.route, message);
    link.input.consume(4 + size);
  }
  return true;
}

void Links::open_tunnel(ConnectionId id, Link& link, const TunnelRequest& request) {
  link.output.buffer().append(&kTunnelOpen, 1);
  if (!link.is_outgoing && calls_.takes_tunnels() &&
      link.transport->write(link.output).status == Transport::Status::kMore) {
    events_.forget(link.transport->descriptor());
    calls_.tunnel(request.service, tunnel_end(std::move(link.transport), request));
  }
  close(id, "");
}

void Links::write_all() {
  for (const ConnectionId id : std::exchange(to_write_, {})) {
    const auto at = links_.find(id);
    if (at == links_.end() || at->second.handshake_until != 0 || at->second.output.empty())
      continue;
    Link& link = at->second;
    if (link.transport->write(link.output).status == Transport::Status::kLost) {
      close(id, "the connection is lost");
    } else if (link.output.empty() && link.output.buffer().capacity() > output_max_ / 4) {
      link.output.release();
    }
  }
}

void Links::close(ConnectionId id, const std::string& why) {
  const auto link = links_.extract(id);
  if (const auto at = by_route_.find(link.mapped().route);
      at != by_route_.end() && at->second == id)
    by_route_.erase(at);
  strangers_.erase(id);
  if (link.mapped().is_outgoing) note_trouble(link.mapped().route, why);
}

void Links::note_trouble(const std::string& address, const std::string& what) {
  Trouble& trouble = troubles_[address];
  trouble.dial_at = loop_.now() + kDialAgainMs;
  if (what.empty() || what == trouble.what) return;
  trouble.what = what;
  log_of(LogArea::kCluster).warn("{} is not reached: {}", address, what);
}

}  // namespace leveret::server
