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
constexpr MonotonicMs kDialAfterRefusalMs = 250;
constexpr MonotonicMs kStallCheckMs = 20;
// Nodes send a status heartbeat at least five times in this time.
constexpr MonotonicMs kReverseLinkMs = 1000;

std::string describe_refusal(const replication::Hello& answer) {
  const replication::Identity& found = answer.identity;
  if (answer.admission == replication::Admission::kOtherNode)
    return "node " + found.node + " answers there";
  if (found.node.empty()) return "a broker with other data answers there: " + found.cluster;
  return "node " + found.node + " of another cluster, named " + found.cluster + ", answers there";
}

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

Links::Links(Loop& loop, Handshakes& handshakes, OwnIdentity& own, std::size_t output_max,
             Receive receive)
    : loop_(loop),
      handshakes_(handshakes),
      own_(own),
      output_max_(output_max),
      receive_(std::move(receive)) {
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

void Links::heard(const std::string& target, const std::string& route) {
  loop_.assert_home();
  const auto at = incoming_.find(route);
  if (at == incoming_.end()) return;
  Destination& destination = destinations_[target];
  destination.heard_at = loop_.now();
  if (destination.reverse_link == at->second) return;
  destination.reverse_link = at->second;
  destination.source_host = links_.at(at->second).transport->peer().host;
  // A new connection from that node shows that it has started, or that the network has recovered.
  for (Outlet& outlet : destination.outlets) {
    outlet.dial_at = 0;
    outlet.has_failed = false;
  }
  if (!works(destination.outlet(Lane::kUrgent).link)) dial(target, Lane::kUrgent);
}

std::string Links::source_host_of(const std::string& target) const {
  loop_.assert_home();
  const auto at = destinations_.find(target);
  if (at == destinations_.end()) return "";
  for (const auto& [other, destination] : destinations_) {
    if (other != target && destination.source_host == at->second.source_host) return "";
  }
  return at->second.source_host;
}

void Links::dial(const std::string& target, Lane lane) {
  Outlet& outlet = destinations_.at(target).outlet(lane);
  if (outlet.is_dialing || loop_.now() < outlet.dial_at) return;
  const auto parsed = config::PeerAddress::parse(replication::Target::parse(target).address);
  if (!parsed) return;
  outlet.is_dialing = true;
  handshakes_.dial(*parsed, [this, target, lane](std::shared_ptr<OpenedLink> opened) {
    loop_.post([this, target, lane, opened = std::move(opened)](Loop&) {
      on_dialed(target, lane, *opened);
    });
  });
}

void Links::on_dialed(const std::string& target, Lane lane, OpenedLink& opened) {
  Destination& destination = destinations_.at(target);
  Outlet& outlet = destination.outlet(lane);
  Outbox waiting = std::exchange(outlet.waiting, {});
  outlet.is_dialing = false;
  outlet.dial_at = loop_.now() + kDialAgainMs;
  outlet.has_failed = false;
  // The stalled connection has recovered in the meantime.
  if (works(outlet.link)) return;
  outlet.has_failed = !opened.transport;
  if (outlet.has_failed) return log_link_error(target, opened.problem);
  if (const auto stalled = links_.find(outlet.link); stalled != links_.end()) {
    discard_on_close(stalled->second.transport->descriptor());
    links_.erase(stalled);
  }
  outlet.link = add(target, opened);
  const std::string node = replication::Target::parse(target).node;
  const replication::Hello hello{own_.get()->with_node(node)};
  // Messages follow at once, because an earlier release does not answer.
  enqueue(outlet.link, lane, replication::encode(hello));
  links_.at(outlet.link).output.bytes.buffer().append(waiting.bytes.buffer().view());
  if (!destination.has_refused) log_recovery(target);
}

bool Links::take_hello(ConnectionId id, Link& link, const replication::Hello& hello) {
  if (link.route.starts_with('(')) {
    const auto own = own_.get();
    link.admission = replication::admit(*own, hello.identity);
    enqueue(id, Lane::kUrgent, replication::encode(replication::Hello{*own, link.admission}));
    return true;
  }
  Destination& destination = destinations_.at(link.route);
  destination.has_refused = hello.admission != replication::Admission::kAccepted;
  if (!destination.has_refused) {
    if (own_.get()->node.empty()) own_.set(hello.identity.with_node(""));
    log_recovery(link.route);
    return true;
  }
  for (Outlet& outlet : destination.outlets) {
    outlet.has_failed = true;
    outlet.dial_at = loop_.now() + kDialAfterRefusalMs;
  }
  close(id, describe_refusal(hello));
  return false;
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
    // A node takes nothing from the status of another cluster, but reports its sender.
    const bool is_foreign_status =
        link.admission == replication::Admission::kOtherCluster &&
        message.starts_with(static_cast<char>(replication::Kind::kStatusHeartbeat));
    if (const auto hello = replication::decode<replication::Hello>(message)) {
      if (!take_hello(id, link, *hello)) return false;
    } else if (link.admission == replication::Admission::kAccepted || is_foreign_status) {
      receive_(link.route, message);
    }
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

void Links::log_recovery(const std::string& target) {
  if (!std::exchange(destinations_.at(target).last_error, "").empty())
    log_of(LogArea::kCluster).info("{} is reachable again", target);
}

void Links::log_link_error(const std::string& target, const std::string& what) {
  std::string& last_error = destinations_.at(target).last_error;
  if (what.empty() || what == last_error) return;
  last_error = what;
  log_of(LogArea::kCluster).warn("{} is not reached: {}", target, what);
}

}  // namespace leveret::server
