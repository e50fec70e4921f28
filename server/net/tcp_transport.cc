#include "server/net/tcp_transport.h"

#include <array>
#include <cerrno>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <sys/uio.h>
#include <unistd.h>
#include <utility>

#include <boost/asio/error.hpp>
#include <boost/asio/ip/tcp.hpp>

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
  if (ask(descriptor, endpoint.data(), &size) != 0) return {};
  endpoint.resize(size);
  return endpoint;
}

std::string endpoint_text(const tcp::endpoint& endpoint) {
  return plain(endpoint.address()).to_string() + ":" + std::to_string(endpoint.port());
}

Transport::Status status_of(int error) {
  return error == EAGAIN ? Transport::Status::kWait : Transport::Status::kLost;
}

}  // namespace

TcpTransport::TcpTransport(int descriptor) : descriptor_(descriptor) {
  // Replies are gathered per turn, so waiting for more would only add delay.
  const int on = 1;
  ::setsockopt(descriptor_, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  const tcp::endpoint peer = endpoint_of(descriptor_, ::getpeername);
  peer_is_loopback_ = plain(peer.address()).is_loopback();
  name_ = endpoint_text(peer) + " -> " + endpoint_text(endpoint_of(descriptor_, ::getsockname));
}

Transport::Result TcpTransport::read(char* into, std::size_t room) {
  for (;;) {
    const ssize_t n = ::recv(descriptor_, into, room, 0);
    const auto bytes = static_cast<std::size_t>(n);
    // TCP gives all that it has, so a short read saves the call that would find nothing.
    if (n > 0) return {bytes, bytes < room ? Status::kWait : Status::kMore};
    if (n < 0 && errno == EINTR) continue;
    return {0, n == 0 ? Status::kClosed : status_of(errno)};
  }
}

Transport::Result TcpTransport::write(OutputQueue& output) {
  std::array<iovec, OutputQueue::kGatherMax> vectors;
  std::size_t total = 0;
  while (!output.empty()) {
    msghdr message{};
    message.msg_iov = vectors.data();
    message.msg_iovlen = output.gather(&vectors);
    const ssize_t n = ::sendmsg(descriptor_, &message, MSG_NOSIGNAL);
    if (n < 0) {
      if (errno == EINTR) continue;
      return {total, status_of(errno)};
    }
    output.consume(static_cast<std::size_t>(n));
    total += static_cast<std::size_t>(n);
  }
  return {total, Status::kMore};
}

void TcpTransport::acknowledge() {
  const int on = 1;
  ::setsockopt(descriptor_, IPPROTO_TCP, TCP_QUICKACK, &on, sizeof on);
}

void TcpTransport::close() {
  if (descriptor_ >= 0) ::close(std::exchange(descriptor_, -1));
}

}  // namespace leveret::server
