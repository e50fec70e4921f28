#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "server/ha/replication/wire.h"
#include "server/runtime/net/service.h"
#include "server/runtime/net/transport.h"

// A client of a follower gets to the leader through a connection of its own between the two. That
// begins as a link does, with one message, a TunnelRequest. The leader answers with the byte
// kTunnelOpen, or closes it, and from then on the bytes are the client's.
//
// The follower sends TLS close_notify only when the client has gone. A tunnel that ends without it
// was lost with the follower.

namespace leveret::server {

inline constexpr char kTunnelOpen = '+';

struct TunnelRequest {
  static constexpr replication::Kind kKind = replication::Kind::kTunnel;
  static void fields(auto& self, auto& visit) {
    visit(self.service, self.client.host, self.client.port, self.client.own_host,
          self.client.own_port, self.client.is_loopback, self.tls.protocol, self.tls.cipher,
          self.tls.subject, self.tls.issuer, self.tls.validity, self.tls.login_name);
    visit.added(self.node);
  }

  Service service = Service::kAmqp;
  Peer client;            // as the follower sees it
  TlsFacts tls;           // the client's, which ends at the follower; without a protocol: none
  std::string node = {};  // the follower's name; version 0.1.0 sends none
};

// A message of a link: its size in four bytes, and then its own.
void append_framed(std::string_view message, Buffer& to);

}  // namespace leveret::server
