#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include <boost/asio/ip/address.hpp>

#include "config/cluster_settings.h"
#include "server/runtime/loop/loop.h"
#include "server/runtime/loop/workers.h"
#include "server/runtime/net/tls_transport.h"

namespace leveret::server {

// Opens connections to other nodes without blocking. Worker threads resolve host names, and repeat
// that at most once a second, because a node in a container may return at another address.
//
// Home loop: the one given.
class Dialer {
 public:
  // moved() runs when a name has got another address. Attempts at the previous one may hang.
  Dialer(
      Loop& loop, std::shared_ptr<const TlsContext> tls, std::function<void()> moved = [] {})
      : loop_(loop), tls_(std::move(tls)), moved_(std::move(moved)) {}

  // Starts to connect. The TLS handshake on the returned transport shows whether that succeeds.
  // Returns null and sets *problem if the attempt has failed at once, or if the name is not
  // resolved yet.
  std::unique_ptr<TlsTransport> dial(const config::PeerAddress& to, std::string* problem);

 private:
  struct Host {
    std::optional<boost::asio::ip::address> address;
    std::string problem;
    MonotonicMs look_up_at = 0;
  };

  void look_up(const std::string& name);

  Loop& loop_;
  const std::shared_ptr<const TlsContext> tls_;
  const std::function<void()> moved_;
  std::map<std::string, Host> hosts_;
  Workers resolvers_{"resolver", 4};
};

}  // namespace leveret::server
