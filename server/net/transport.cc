#include "server/net/transport.h"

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

boost::system::error_code last_error() {
  return {errno, boost::system::system_category()};
}

}  // namespace

Transport::Transport(int descriptor) : descriptor_(descriptor) {
  // Replies are gathered per turn, so waiting for more would only add delay.
  const int on = 1;
  ::setsockopt(descriptor_, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  const tcp::endpoint peer = endpoint_of(descriptor_, ::getpeername);
  peer_host_ = plain(peer.address()).to_string();
  peer_is_loopback_ = plain(peer.address()).is_loopback();
  name_ = endpoint_text(peer) + " -> " + endpoint_text(endpoint_of(descriptor_, ::getsockname));
}

Transport::Transport(Transport&& from) noexcept
    : descriptor_(std::exchange(from.descriptor_, -1)),
      name_(std::move(from.name_)),
      peer_host_(std::move(from.peer_host_)),
      peer_is_loopback_(from.peer_is_loopback_) {}

std::size_t Transport::read(char* into, std::size_t room, boost::system::error_code* error) {
  for (;;) {
    const ssize_t n = ::recv(descriptor_, into, room, 0);
    if (n > 0) return static_cast<std::size_t>(n);
    if (n < 0 && errno == EINTR) continue;
    *error = n == 0 ? boost::asio::error::make_error_code(boost::asio::error::eof) : last_error();
    return 0;
  }
}

std::size_t Transport::write(OutputQueue& output, boost::system::error_code* error) {
  std::array<iovec, OutputQueue::kGatherMax> vectors;
  std::size_t total = 0;
  while (!output.empty()) {
    msghdr message{};
    message.msg_iov = vectors.data();
    message.msg_iovlen = output.gather(&vectors);
    const ssize_t n = ::sendmsg(descriptor_, &message, MSG_NOSIGNAL);
    if (n < 0) {
      if (errno == EINTR) continue;
      *error = last_error();
      return total;
    }
    output.consume(static_cast<std::size_t>(n));
    total += static_cast<std::size_t>(n);
  }
  return total;
}

void Transport::acknowledge() {
  const int on = 1;
  ::setsockopt(descriptor_, IPPROTO_TCP, TCP_QUICKACK, &on, sizeof on);
}

void Transport::close() {
  if (descriptor_ >= 0) ::close(std::exchange(descriptor_, -1));
}

}  // namespace leveret::server
