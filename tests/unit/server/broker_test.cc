#include <algorithm>
#include <chrono>
#include <gtest/gtest.h>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "tests/unit/server/running_broker.h"
#include "tests/unit/server/wire_client.h"

namespace leveret::server::broker_test {
namespace {

class BrokerLoops : public testing::TestWithParam<std::uint16_t> {};

TEST_P(BrokerLoops, MessagesReachAConsumerOfAnotherConnectionInOrder) {
  const RunningBroker broker(GetParam());
  ASSERT_EQ(broker.loops(), GetParam());
  // Connections are spread over the loops: of three, two share one and one is elsewhere.
  WireClient owner(broker.port());
  WireClient consumer(broker.port());
  WireClient publisher(broker.port());
  owner.declare("letters");
  consumer.consume("letters");
  publisher.confirm();
  owner.confirm();
  constexpr int kMessages = 500;
  for (int i = 0; i < kMessages; ++i) publisher.publish("letters", "p" + std::to_string(i));
  publisher.expect_confirmed_up_to(kMessages);
  for (int i = 0; i < kMessages; ++i) EXPECT_EQ(consumer.next_body(), "p" + std::to_string(i));
  owner.publish("letters", std::string(300'000, 'x'));
  owner.expect_confirmed_up_to(1);
  EXPECT_EQ(consumer.next_body(), std::string(300'000, 'x'));
}

TEST_P(BrokerLoops, QueuesOfAClientThatDeclaresManyAreSpread) {
  RunningBroker broker(GetParam());
  WireClient client(broker.port());
  constexpr std::size_t kMany = 40;
  for (std::size_t i = 0; i < kMany; ++i) client.declare("many" + std::to_string(i));
  for (std::uint16_t i = 0; i < broker.loops(); ++i) {
    EXPECT_LE(broker.queues_on(i), kMany / broker.loops() + 1);
    EXPECT_GE(broker.queues_on(i), kMany / broker.loops() - 1);
  }
}

// Or all publishers would move to the one loop that has all consumers.
TEST_P(BrokerLoops, QueuesOfConsumersThatConnectInTurnWithPublishersAreSpread) {
  RunningBroker broker(GetParam());
  std::vector<std::unique_ptr<WireClient>> clients;
  for (int i = 0; i < 12; ++i) {
    clients.push_back(std::make_unique<WireClient>(broker.port()));
    clients.back()->declare("queue" + std::to_string(i));
    clients.push_back(std::make_unique<WireClient>(broker.port()));
  }
  for (std::uint16_t i = 0; i < broker.loops(); ++i) {
    EXPECT_EQ(broker.queues_on(i), 12u / broker.loops());
  }
}

TEST_P(BrokerLoops, StopsWhileItWaitsForAConnection) {
  const RunningBroker broker(GetParam());
  EXPECT_EQ(broker.loops(), GetParam());
  // By then the control loop is asleep, and the request to stop is all that it does.
  std::this_thread::sleep_for(std::chrono::milliseconds(50));
}

TEST_P(BrokerLoops, StoppingClosesEveryConnectionWithAReason) {
  auto broker = std::make_unique<RunningBroker>(GetParam());
  WireClient first(broker->port());
  WireClient second(broker->port());
  first.declare("q");
  second.consume("q");
  std::thread stop([&broker] { broker.reset(); });
  first.expect_forced_close();
  second.expect_forced_close();
  stop.join();
}

INSTANTIATE_TEST_SUITE_P(Loops, BrokerLoops, testing::Values(1, 2, 4));

}  // namespace
}  // namespace leveret::server::broker_test
