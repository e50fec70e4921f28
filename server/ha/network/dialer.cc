#include "server/ha/network/dialer.h"

#include <cerrno>
#include <sys/socket.h>
#include <system_error>

#include <boost/asio/ip/tcp.hpp>

#include "server/ha/network/tcp_state.h"
#include "server/runtime/net/connect.h"
#include "server/runtime/net/listen_address.h"

namespace leveret::server {

std::unique_ptr<TlsTransport> Dialer::dial(const config::PeerAddress& to, std::string* problem) {
  loop_.assert_home();
  boost::system::error_code is_name;
  auto address = boost::asio::ip::make_address(to.host, is_name);
  if (is_name) {
    look_up(to.host);
    const Host& host = hosts_.at(to.host);
    *problem = host.problem;
    if (!host.address) return nullptr;
    address = *host.address;
  }
  const boost::asio::ip::tcp::endpoint endpoint(address, to.port);
  const auto [descriptor, error] =
      begin_connect(endpoint.data(), static_cast<socklen_t>(endpoint.size()));
  auto socket = std::make_unique<TcpTransport>(descriptor);
  if (error != 0 && error != EINPROGRESS) {
    *problem = std::generic_category().message(error);
    return nullptr;
  }
  probe_when_idle(descriptor);
  socket->socket().await_output();
  return std::make_unique<TlsTransport>(std::move(socket), tls_, to.host);
}

void Dialer::look_up(const std::string& name) {
  Host& host = hosts_[name];
  if (loop_.now() < host.look_up_at) return;
  host.look_up_at = INT64_MAX;
  resolvers_.post([this, name] {
    Host found;
    try {
      found.address = listen_addresses(name).front();
    } catch (const std::runtime_error& error) {
      found.problem = error.what();
    }
    loop_.post([this, name, found](Loop& loop) {
      Host& known = hosts_[name];
      const bool has_moved = known.address && found.address && known.address != found.address;
      // The last known address stays in use, so that a DNS outage does not stop the cluster.
      known = {found.address ? found.address : known.address, found.problem, loop.now() + 1000};
      if (has_moved) moved_();
    });
  });
}

}  // namespace leveret::server
