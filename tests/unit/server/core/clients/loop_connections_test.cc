#include "server/core/clients/loop_connections.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <fcntl.h>
#include <gtest/gtest.h>
#include <memory>
#include <string>
#include <vector>

#include "server/frontends/amqp/session.h"
#include "server/runtime/net/tcp_transport.h"
#include "tests/unit/server/running_broker.h"
#include "tests/unit/server/wire_client.h"

namespace leveret::server::loop_connections_test {
namespace {

// A socket that gives a hundred bytes a read, however many it has.
class RecordTransport final : public Transport {
 public:
  explicit RecordTransport(int descriptor) : socket_(descriptor) {
    socket_.set_peer({"", 0, "", 0, /*is_loopback=*/true, nullptr});
  }
  Result read(char* into, std::size_t room) override {
    return socket_.read(into, std::min<std::size_t>(room, 100));
  }
  Result write(OutputQueue& output) override { return socket_.write(output); }
  void acknowledge() override {}
  void close() override { socket_.close(); }
  Socket& socket() override { return socket_.socket(); }
  const Peer& peer() const override { return socket_.peer(); }

 private:
  TcpTransport socket_;
};

TEST(LoopConnections, AStreamThatGivesOneRecordAReadDoesNotStall) {
  RunningBroker broker(4);
  std::array<int, 2> ends{};
  ASSERT_EQ(socketpair(AF_UNIX, SOCK_STREAM, 0, ends.data()), 0);
  ASSERT_EQ(fcntl(ends[0], F_SETFL, O_NONBLOCK), 0);
  broker.run_on(0, [&ends](Loop& loop) {
    connections_of(loop).accept(std::make_shared<Session>(
        loop, ConnectionId(99), std::make_unique<RecordTransport>(ends[0])));
  });
  WireClient client(WireClient::Connected{ends[1]});
  client.declare("jobs");
  client.consume("jobs");
  const std::string body(100'000, 'x');
  client.publish("jobs", body);
  EXPECT_EQ(client.next_body(), body);
}

TEST(LoopConnections, EveryLoopTellsTheStateOfItsOwn) {
  RunningBroker broker(4);
  WireClient consumer(broker.port());
  const WireClient idle(broker.port());
  consumer.declare("jobs");
  consumer.consume("jobs");
  std::vector<ConnectionState> states;
  for (std::uint16_t i = 0; i < broker.loops(); ++i) {
    broker.run_on(i, [&states](Loop& loop) {
      for (const ConnectionId id : connections_of(loop).ids())
        states.push_back(connections_of(loop).find(id)->report().value());
    });
  }
  ASSERT_EQ(states.size(), 2U);
  EXPECT_EQ(states[0].channels.at(0).consumers.size() + states[1].channels.at(0).consumers.size(),
            1U);
  for (const ConnectionState& state : states) {
    EXPECT_EQ(state.user + state.vhost, "guest/");
    EXPECT_EQ(state.channels.size(), 1U);
  }
}

}  // namespace

}  // namespace leveret::server::loop_connections_test
