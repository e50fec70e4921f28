#include "server/peers/tunnel.h"

#include <gtest/gtest.h>
#include <memory>
#include <sys/socket.h>
#include <utility>

#include "server/net/tcp_transport.h"

namespace leveret::server {
namespace {

// A session that trusted peer().tls would leave decrypted bytes of a plain client unread.
TEST(Tunnel, TheLinkDecidesWhetherInputIsBufferedNotTheClient) {
  for (const bool link_has_tls : {false, true}) {
    auto link = std::make_unique<TcpTransport>(::socket(AF_UNIX, SOCK_STREAM, 0));
    TunnelRequest request;
    if (link_has_tls) {
      link->set_tls({});
    } else {
      request.tls.protocol = "TLSv1.3";
    }
    const std::unique_ptr<Transport> end = tunnel_end(std::move(link), request);
    EXPECT_EQ(end->peer().tls == nullptr, link_has_tls);
    EXPECT_EQ(end->buffers_input(), link_has_tls);
  }
}

}  // namespace
}  // namespace leveret::server
