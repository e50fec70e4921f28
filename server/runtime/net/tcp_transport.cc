#include "server/runtime/net/tcp_transport.h"

#include <array>
#include <cerrno>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <sys/uio.h>

#include <boost/asio/error.hpp>
#include <boost/asio/ip/tcp.hpp>

#include "server/runtime/net/proxy_header.h"

namespace leveret::server {
namespace {

using boost::asio::ip::tcp;

// The address as an IPv4 one if it is one in IPv6's clothes.
boost::asio::ip::address plain(const boost::asio::ip::address& address) {
  if (!address.is_v6() || !address.to_v6().is_v4_mapped()) return address;
  return boost::asio::ip::make_address_v4(boost::asio::ip::v4_mapped, address.to_v6());
}

// `ask`: getpeername or getsockname.
template <typename Ask>
tcp::endpoint endpoint_of(int descriptor, Ask ask) {
  tcp::endpoint endpoint(tcp::v6(), 0);
  auto size = static_cast<socklen_t>(endpoint.capacity());
  if (ask(descriptor, endpoint.data(), &size) != 0 || endpoint.data()->sa_family == AF_UNIX)
    return {};
  endpoint.resize(size);
  return endpoint;
}

Transport::Status status_of(int error) {
  return error == EAGAIN ? Transport::Status::kWait : Transport::Status::kLost;
}

}  // namespace

TcpTransport::TcpTransport(int descriptor) : socket_(descriptor) {
  // Replies are gathered per turn, so waiting for more would only add delay.
  const int on = 1;
  ::setsockopt(socket_.descriptor(), IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  const tcp::endpoint peer = endpoint_of(socket_.descriptor(), ::getpeername);
  const tcp::endpoint own = endpoint_of(socket_.descriptor(), ::getsockname);
  peer_ = {plain(peer.address()).to_string(),   peer.port(),
           plain(own.address()).to_string(),    own.port(),
           plain(peer.address()).is_loopback(), nullptr};
}

Transport::Status TcpTransport::take_proxy_header() {
  while (proxy_header_) {
    std::array<char, ProxyHeader::kBytesMax> bytes;
    const Result seen = receive(bytes.data(), bytes.size(), MSG_PEEK);
    if (seen.bytes == 0) return seen.status;
    const std::size_t before = proxy_header_->size();
    const ProxyHeader header = parse_proxy_header(proxy_header_->append(bytes.data(), seen.bytes));
    bad_proxy_header_ = header.status == ProxyHeader::Status::kMalformed;
    if (bad_proxy_header_) return Status::kLost;
    const bool whole = header.status == ProxyHeader::Status::kComplete;
    receive(bytes.data(), whole ? header.bytes - before : seen.bytes, 0);
    if (!whole) continue;
    // The loopback of a balancer on another host is not ours.
    const bool loopback = peer_.is_loopback && header.client && header.client->is_loopback;
    peer_ = header.client.value_or(peer_);
    peer_.is_loopback = loopback;
    proxy_header_.reset();
  }
  return Status::kMore;
}

Transport::Result TcpTransport::read(char* into, std::size_t room) {
  const Status status = proxy_header_ ? take_proxy_header() : Status::kMore;
  return status == Status::kMore ? receive(into, room, 0) : Result{0, status};
}

Transport::Result TcpTransport::receive(char* into, std::size_t room, int flags) {
  for (;;) {
    const ssize_t n = ::recv(socket_.descriptor(), into, room, flags);
    const auto bytes = static_cast<std::size_t>(n);
    if (n < 0 && errno == EINTR) continue;
    Result result{0, n == 0 ? Status::kClosed : status_of(errno)};
    // TCP gives all that it has, so a short read saves the call that would find nothing.
    if (n > 0) result = {bytes, bytes < room ? Status::kWait : Status::kMore};
    if (result.status == Status::kWait) socket_.await_input();
    return result;
  }
}

Transport::Result TcpTransport::write(OutputQueue& output) {
  std::array<iovec, OutputQueue::kGatherMax> vectors;
  std::size_t total = 0;
  while (!output.empty()) {
    msghdr message{};
    message.msg_iov = vectors.data();
    message.msg_iovlen = output.gather(&vectors);
    const ssize_t n = ::sendmsg(socket_.descriptor(), &message, MSG_NOSIGNAL);
    if (n < 0) {
      if (errno == EINTR) continue;
      const Status status = status_of(errno);
      if (status == Status::kWait) socket_.await_output();
      return {total, status};
    }
    output.consume(static_cast<std::size_t>(n));
    total += static_cast<std::size_t>(n);
  }
  return {total, Status::kMore};
}

void TcpTransport::acknowledge() {
  const int on = 1;
  ::setsockopt(socket_.descriptor(), IPPROTO_TCP, TCP_QUICKACK, &on, sizeof on);
}

void TcpTransport::wake_at(int bytes) {
  ::setsockopt(socket_.descriptor(), SOL_SOCKET, SO_RCVLOWAT, &bytes, sizeof bytes);
}

}  // namespace leveret::server
