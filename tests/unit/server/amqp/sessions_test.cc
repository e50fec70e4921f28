#include "server/amqp/sessions.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <fcntl.h>
#include <gtest/gtest.h>
#include <memory>
#include <string>
#include <vector>

#include "server/net/tcp_transport.h"
#include "tests/unit/server/running_broker.h"
#include "tests/unit/server/wire_client.h"

namespace leveret::server {
namespace {

// A socket that gives a hundred bytes a read, however many it has.
class RecordTransport final : public Transport {
 public:
  explicit RecordTransport(int descriptor) : socket_(descriptor) {}
  Result read(char* into, std::size_t room) override {
    return socket_.read(into, std::min<std::size_t>(room, 100));
  }
  Result write(OutputQueue& output) override { return socket_.write(output); }
  void acknowledge() override {}
  void close() override { socket_.close(); }
  int descriptor() const override { return socket_.descriptor(); }
  const std::string& name() const override { return socket_.name(); }
  bool peer_is_loopback() const override { return true; }

 private:
  TcpTransport socket_;
};

TEST(Sessions, AStreamThatGivesOneRecordAReadDoesNotStall) {
  RunningBroker broker(1);
  std::array<int, 2> ends{};
  ASSERT_EQ(socketpair(AF_UNIX, SOCK_STREAM, 0, ends.data()), 0);
  ASSERT_EQ(fcntl(ends[0], F_SETFL, O_NONBLOCK), 0);
  broker.run_on(0, [&ends](Loop& loop) {
    sessions_of(loop).accept(ConnectionId(99), std::make_unique<RecordTransport>(ends[0]));
  });
  WireClient client(WireClient::Connected{ends[1]});
  client.declare("jobs");
  client.consume("jobs");
  const std::string body(100'000, 'x');
  client.publish("jobs", body);
  EXPECT_EQ(client.next_body(), body);
}

TEST(Sessions, EveryLoopTellsTheStateOfItsOwn) {
  RunningBroker broker(2);
  WireClient consumer(broker.port());
  const WireClient idle(broker.port());
  consumer.declare("jobs");
  consumer.consume("jobs");
  const auto states = broker.ask_control<std::vector<SessionState>>(
      [](Control& control, const auto& reply) { list_session_states(control.loop, reply); });
  ASSERT_EQ(states.size(), 2U);
  EXPECT_NE(states[0].loop, states[1].loop);
  EXPECT_EQ(states[0].consumers + states[1].consumers, 1U);
  for (const SessionState& state : states) {
    EXPECT_EQ(state.life, SessionLife::kOpen);
    EXPECT_EQ(state.user + state.vhost, "guest/");
    EXPECT_EQ(state.channels, 1U);
  }
}

}  // namespace

}  // namespace leveret::server
