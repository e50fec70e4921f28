#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "server/ha/replication/identity.h"
#include "server/runtime/loop/latest.h"
#include "server/runtime/net/service.h"
#include "server/runtime/net/transport.h"

// Each client of a follower reaches the leader through a tunnel: a connection of its own between
// the two nodes. The follower first sends a TunnelRequest, framed like a message on a link. The
// leader closes the connection, or answers with the byte kTunnelOpen. All later bytes are the
// client's.
//
// The follower sends TLS close_notify only when the client has gone. If a tunnel ends without it,
// the follower was lost.

namespace leveret::server {

inline constexpr char kTunnelOpen = '+';

// The identity of this process, for all threads that open or accept connections.
using OwnIdentity = Latest<replication::Identity>;

// A Service as it is sent between nodes. Releases without MQTT read it as one byte, and would give
// a tunnel of any unknown service the administration API without a login. So the later services
// have numbers that do not fit a byte, which makes those releases refuse the request.
class TunnelService {
 public:
  static void fields(auto& self, auto& visit) { visit(self.number_); }

  TunnelService(Service service);  // NOLINT(google-explicit-constructor)
  // Empty: this release does not know the service.
  std::optional<Service> known() const;

 private:
  std::uint16_t number_;
};

struct TunnelRequest {
  static constexpr replication::Kind kKind = replication::Kind::kTunnel;
  static void fields(auto& self, auto& visit) {
    visit(self.service, self.client.host, self.client.port, self.client.own_host,
          self.client.own_port, self.client.is_loopback, self.tls.protocol, self.tls.cipher,
          self.tls.subject, self.tls.issuer, self.tls.validity, self.tls.login_name);
    visit.added(self.node);
    visit.added(self.wanted);
  }

  TunnelService service = Service::kAmqp;
  Peer client;  // as the follower sees it
  // The client's TLS session, which ends at the follower. `protocol` is empty for a plain client.
  TlsInfo tls;
  std::string node = {};              // the follower's name; version 0.1.0 sends none
  replication::Identity wanted = {};  // releases before 0.5.0 send none
};

// Appends the message's size in four bytes, and then the message.
// `tail` is a second part of the same message.
void append_framed(std::string_view message, Buffer& to, std::string_view tail = {});
// The same without the tail, which the caller sends next.
void append_frame_start(std::string_view head, std::size_t tail_bytes, Buffer& to);

}  // namespace leveret::server
