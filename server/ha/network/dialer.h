#pragma once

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

// Begins connections to other nodes without blocking. Names are looked up beside the loop, again
// and again, since a node in a container comes back at another address.
//
// Home loop: the one given.
class Dialer {
 public:
  Dialer(Loop& loop, std::shared_ptr<const TlsContext> tls) : loop_(loop), tls_(std::move(tls)) {}

  // The connection is under way, and its handshake tells how it went. Null: it has failed at once,
  // or the name is not known yet; *problem says so.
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
  std::map<std::string, Host> hosts_;
  Workers resolvers_{"resolver", 4};
};

}  // namespace leveret::server
