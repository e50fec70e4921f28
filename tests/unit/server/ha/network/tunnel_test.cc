#include "server/ha/network/tunnel.h"

#include <array>
#include <gtest/gtest.h>
#include <memory>
#include <string>
#include <sys/socket.h>
#include <utility>

#include "server/ha/network/tunnel_ends.h"
#include "server/runtime/net/tcp_transport.h"

namespace leveret::server::tunnel_test {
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
    const std::unique_ptr<Transport> end =
        std::make_shared<TunnelEnds>()->open(std::move(link), request);
    EXPECT_EQ(end->peer().tls == nullptr, link_has_tls);
    EXPECT_EQ(end->buffers_input(), link_has_tls);
  }
}

TEST(Tunnel, AReleaseWithoutMqttCannotReadTheRequestOfALaterService) {
  for (int number = 0; number <= static_cast<int>(Service::kWebStomp); ++number) {
    const auto service = static_cast<Service>(number);
    const std::string bytes = replication::encode(TunnelRequest{service, {}, {}, "b"});
    EXPECT_EQ(replication::decode<TunnelRequest>(bytes).value().service.known(), service);
    replication::Decoder older(std::string_view(bytes).substr(1));
    Service read = Service::kAmqp;
    older(read);
    EXPECT_EQ(older.ok(), service <= Service::kLocal);
    EXPECT_EQ(read, service);
  }
}

TEST(Tunnel, AServiceOfALaterReleaseIsNotKnown) {
  const std::string bytes = replication::encode(TunnelRequest{static_cast<Service>(99), {}, {}});
  EXPECT_FALSE(replication::decode<TunnelRequest>(bytes).value().service.known());
}

// The follower's side of a tunnel stays open, as it seems to when the follower is cut off.
struct SilentTunnel {
  SilentTunnel(TunnelEnds& all, const std::string& node, const std::string& source_host) {
    std::array<int, 2> sockets{};
    EXPECT_EQ(::socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, sockets.data()), 0);
    follower = std::make_unique<TcpTransport>(sockets[0]);
    auto link = std::make_unique<TcpTransport>(sockets[1]);
    Peer source;
    source.host = source_host;
    link->set_peer(source);
    end = all.open(std::move(link), {Service::kAmqp, {}, {}, node});
  }

  std::unique_ptr<Transport> follower, end;
};

TEST(Tunnel, OnlyTheTunnelsOfTheLostFollowerAreDropped) {
  const auto all = std::make_shared<TunnelEnds>();
  const SilentTunnel of_b(*all, "b", "192.0.2.2");
  const SilentTunnel of_c(*all, "c", "192.0.2.2");
  const SilentTunnel closed(*all, "b", "192.0.2.2");
  closed.end->close();
  EXPECT_EQ(all->drop("b", "192.0.2.2"), 1U);
  EXPECT_EQ(all->drop("b", "192.0.2.2"), 0U);
  EXPECT_TRUE(of_b.end->lost_with_its_node());
  EXPECT_FALSE(of_c.end->lost_with_its_node());
  EXPECT_FALSE(closed.end->lost_with_its_node());
}

TEST(Tunnel, AFollowerThatSendsNoNameIsRecognizedByItsHost) {
  const auto all = std::make_shared<TunnelEnds>();
  const SilentTunnel of_b(*all, "", "192.0.2.2");
  const SilentTunnel of_c(*all, "", "192.0.2.3");
  EXPECT_EQ(all->drop("b", ""), 0U);
  EXPECT_EQ(all->drop("b", "192.0.2.2"), 1U);
  EXPECT_TRUE(of_b.end->lost_with_its_node());
  EXPECT_FALSE(of_c.end->lost_with_its_node());
}

}  // namespace
}  // namespace leveret::server::tunnel_test
