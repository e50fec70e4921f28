#include "server/links/amqp_client/inner_stream.h"

#include <array>
#include <cerrno>
#include <cstdint>
#include <memory>
#include <sys/socket.h>
#include <utility>

#include "server/frontends/amqp/session.h"
#include "server/runtime/net/tcp_transport.h"

namespace leveret::server {

ClientStream open_inner_stream(Loops& loops, const Identity& user, const std::string& host,
                               const InnerRole& role, std::optional<std::uint32_t> frame_max,
                               std::string* name) {
  const ConnectionId id = next_internal_connection_id();
  std::array<int, 2> ends{};
  if (::socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, ends.data()) != 0) {
    throw std::system_error(errno, std::generic_category(), "socketpair");
  }
  const auto transport =
      std::make_shared<std::unique_ptr<TcpTransport>>(std::make_unique<TcpTransport>(ends[0]));
  (*transport)->set_peer(internal_peer(id, host));
  *name = (*transport)->peer().name();
  loops.at(static_cast<std::uint16_t>(id.value % loops.count())).post([=](Loop& loop) {
    if (loop.loops().stopping()) return;
    const auto session = std::make_shared<Session>(loop, id, std::move(*transport),
                                                   ConnectionKind::kShovel, frame_max);
    session->client().set_identity(user);
    session->client().set_fixed_queue(role.fixed_queue);
    if (!role.shovel_queue.empty()) session->client().set_shovel_queue(role.shovel_queue);
    session->client().set_stores_transient(role.stores_transient);
    session->client().set_moves_within_vhost(role.moves_within_vhost);
    connections_of(loop).accept(session);
  });
  return {ends[1], WaitTimeout()};
}

}  // namespace leveret::server
