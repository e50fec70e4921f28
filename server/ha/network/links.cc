#include "server/ha/network/links.h"

#include <cstddef>
#include <utility>

#include "queue/store/records/record.h"
#include "server/ha/network/tcp_state.h"
#include "server/runtime/process/log_area.h"

namespace leveret::server {
namespace {

// This is large enough for the listing of a million files.
constexpr std::size_t kLinkMessageMax = 64U << 20;
constexpr std::size_t kLinkReadBytes = 256 * 1024;
// Smaller messages cost little if they are sent twice.
constexpr std::size_t kRepeatedMessageMin = 4096;
constexpr MonotonicMs kDialAgainMs = 50;
constexpr MonotonicMs kStallCheckMs = 20;
// Nodes send a status heartbeat at least five times in this time.
constexpr MonotonicMs kReverseLinkMs = 1000;

// The first message of every link. It shows the other side at once that this is no tunnel. Version
// 0.1.0 ignores it as an unknown kind.
constexpr char kLinkHello = static_cast<char>(replication::Kind::kHello);

}  // namespace

// After an overflow, messages are dropped until the outbox is empty. A follower rejects all entries
// behind a gap, so sending some of them would only keep a slow network busy.
void Links::Outbox::add(std::string_view message, std::string_view tail, std::size_t most) {
  // A leader repeats its probe with every heartbeat. One copy that has yet to leave is enough.
  const std::string_view unsent = bytes.buffer().view();
  if (message.size() + tail.size() >= kRepeatedMessageMin && unsent.ends_with(tail) &&
      unsent.substr(0, unsent.size() - tail.size()).ends_with(message))
    return;
  overflows = bytes.size() > most || (overflows && !bytes.empty());
  if (!overflows) append_framed(message, bytes.buffer(), tail);
}

Links::Links(Loop& loop, Handshakes& handshakes, std::size_t output_max, Receive receive)
    : loop_(loop), handshakes_(handshakes), output_max_(output_max), receive_(std::move(receive)) {
  loop.at(Step::kAnswer, [this] {
    for (const ConnectionId id : std::exchange(write_first_, {})) write(id);
    for (const ConnectionId id : std::exchange(write_next_, {})) write(id);
  });
}

void Links::accept(std::shared_ptr<OpenedLink> opened) {
  loop_.post([this, opened = std::move(opened)](Loop&) {
    const Peer& peer = opened->transport->peer();
    // The parentheses tell a route from an address, so that it is never dialed.
    const std::string route = "(" + config::PeerAddress{peer.host, peer.port}.text() + ")";
    incoming_[route] = add(route, *opened);
  });
}

ConnectionId Links::add(std::string route, OpenedLink& opened) {
  const ConnectionId id(++last_id_);
  Socket& socket = opened.transport->socket();
  socket.watch(loop_, [this, id](Socket::Ready) { serve(id); });
  limit_stalls(opened.transport->descriptor());
  links_.emplace(id, Link{std::move(route), std::move(opened.transport), std::move(opened.input)});
  // The kernel does not report the bytes that were read with the handshake.
  socket.read_again();
  return id;
}

bool Links::works(ConnectionId id) {
  const auto at = links_.find(id);
  if (at == links_.end()) return false;
  Link& link = at->second;
  if (loop_.now() >= link.check_stall_at) {
    link.check_stall_at = loop_.now() + kStallCheckMs;
    link.is_stalled = is_retransmitting(link.transport->descriptor());
  }
  return !link.is_stalled;
}

void Links::send(const std::string& to, Lane lane, std::string_view message,
                 std::string_view tail) {
  loop_.assert_home();
  if (to.starts_with('(')) {
    if (const auto at = incoming_.find(to); at != incoming_.end())
      enqueue(at->second, lane, message, tail);
    return;
  }
  Destination& destination = destinations_[to];
  Outlet& outlet = destination.outlet(lane);
  if (works(outlet.link)) return enqueue(outlet.link, lane, message, tail);
  // After a network cut, TCP retransmits less and less often. A new connection works sooner.
  dial(to, lane);
  // Entries wait for a connection that is about to open, or they would arrive out of order.
  const bool may_divert = lane == Lane::kUrgent || outlet.has_failed;
  if (may_divert && loop_.now() - destination.heard_at < kReverseLinkMs &&
      works(destination.reverse_link)) {
    enqueue(destination.reverse_link, lane, message, tail);
  } else if (links_.contains(outlet.link)) {
    enqueue(outlet.link, lane, message, tail);
  } else if (outlet.is_dialing) {
    outlet.waiting.add(message, tail, output_max_);
  }
}

void Links::enqueue(ConnectionId id, Lane lane, std::string_view message, std::string_view tail) {
  Link& link = links_.at(id);
  Outbox& output = link.output;
  if (lane == Lane::kBulk && tail.size() >= OutputQueue::kBorrowFrom && output.bytes.empty()) {
    // An entry is encrypted where it is, and only what the socket does not take is copied. After an
    // error, write() closes the link: our caller may still be reading its input.
    append_frame_start(message, tail.size(), output.bytes.buffer());
    output.bytes.borrow(nullptr, tail);
    link.transport->write(output.bytes);
    output.bytes.copy_borrowed();
    output.overflows = false;
    write_next_.insert(id);
  } else if (lane == Lane::kBulk) {
    output.add(message, tail, output_max_);
    write_next_.insert(id);
  } else if (output.bytes.size() <= output_max_ + output_max_ / 2) {
    // Where the lanes share a connection, entries that fill it must not displace heartbeats.
    append_framed(message, output.bytes.buffer(), tail);
    write_first_.insert(id);
  }
}

void Links::heard(const std::string& address, const std::string& route) {
  loop_.assert_home();
  const auto at = incoming_.find(route);
  if (at == incoming_.end()) return;
  Destination& destination = destinations_[address];
  destination.heard_at = loop_.now();
  if (destination.reverse_link == at->second) return;
  destination.reverse_link = at->second;
  destination.source_host = links_.at(at->second).transport->peer().host;
  // A new connection from that node shows that it has started, or that the network has recovered.
  for (Outlet& outlet : destination.outlets) {
    outlet.dial_at = 0;
    outlet.has_failed = false;
  }
  if (!works(destination.outlet(Lane::kUrgent).link)) dial(address, Lane::kUrgent);
}

std::string Links::source_host_of(const std::string& address) const {
  loop_.assert_home();
  const auto at = destinations_.find(address);
  if (at == destinations_.end()) return "";
  for (const auto& [other, destination] : destinations_) {
    if (other != address && destination.source_host == at->second.source_host) return "";
  }
  return at->second.source_host;
}

void Links::dial(const std::string& address, Lane lane) {
  Outlet& outlet = destinations_.at(address).outlet(lane);
  if (outlet.is_dialing || loop_.now() < outlet.dial_at) return;
  const auto parsed = config::PeerAddress::parse(address);
  if (!parsed) return;
  outlet.is_dialing = true;
  handshakes_.dial(*parsed, [this, address, lane](std::shared_ptr<OpenedLink> opened) {
    loop_.post([this, address, lane, opened = std::move(opened)](Loop&) {
      on_dialed(address, lane, *opened);
    });
  });
}

void Links::on_dialed(const std::string& address, Lane lane, OpenedLink& opened) {
  Destination& destination = destinations_.at(address);
  Outlet& outlet = destination.outlet(lane);
  Outbox waiting = std::exchange(outlet.waiting, {});
  outlet.is_dialing = false;
  outlet.dial_at = loop_.now() + kDialAgainMs;
  outlet.has_failed = false;
  // The stalled connection has recovered in the meantime.
  if (works(outlet.link)) return;
  outlet.has_failed = !opened.transport;
  if (outlet.has_failed) return log_link_error(address, opened.problem);
  if (const auto stalled = links_.find(outlet.link); stalled != links_.end()) {
    discard_on_close(stalled->second.transport->descriptor());
    links_.erase(stalled);
  }
  outlet.link = add(address, opened);
  enqueue(outlet.link, lane, {&kLinkHello, 1});
  links_.at(outlet.link).output.bytes.buffer().append(waiting.bytes.buffer().view());
  if (!std::exchange(destination.last_error, "").empty())
    log_of(LogArea::kCluster).info("{} is reachable again", address);
}

void Links::serve(ConnectionId id) {
  const auto at = links_.find(id);
  if (at == links_.end()) return;
  Link& link = at->second;
  write_next_.insert(id);
  const Transport::Result read =
      link.transport->read(link.input.prepare(kLinkReadBytes), kLinkReadBytes);
  link.input.commit(read.bytes);
  if (!take_messages(id, link)) return;
  if (read.status == Transport::Status::kMore) link.transport->socket().read_again();
  if (read.status > Transport::Status::kWait) close(id, "the connection is lost");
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
    if (!message.starts_with(kLinkHello)) receive_(link.route, message);
    link.input.consume(4 + size);
  }
  return true;
}

void Links::write(ConnectionId id) {
  const auto at = links_.find(id);
  if (at == links_.end() || at->second.output.bytes.empty()) return;
  OutputQueue& output = at->second.output.bytes;
  if (at->second.transport->write(output).status == Transport::Status::kLost) {
    close(id, "the connection is lost");
  } else if (output.empty() && output.buffer().capacity() > output_max_ / 8) {
    output.release();
  }
}

void Links::close(ConnectionId id, const std::string& why) {
  const std::string route = std::move(links_.extract(id).mapped().route);
  if (!route.starts_with('(')) return log_link_error(route, why);
  if (const auto at = incoming_.find(route); at != incoming_.end() && at->second == id)
    incoming_.erase(at);
}

void Links::log_link_error(const std::string& address, const std::string& what) {
  std::string& last_error = destinations_.at(address).last_error;
  if (what.empty() || what == last_error) return;
  last_error = what;
  log_of(LogArea::kCluster).warn("{} is not reached: {}", address, what);
}

}  // namespace leveret::server
