#include <algorithm>
#include <gtest/gtest.h>
#include <string>

#include "server/core/durability/turn_journal.h"
#include "server/core/queues/home_queues.h"
#include "tests/unit/server/running_broker.h"
#include "tests/unit/server/wire_client.h"

namespace leveret::server::queue_deletion_test {
namespace {

// The store has forgotten the queue, and what becomes of it is not decided yet: for as long as the
// test says.
class QueueDeletion : public testing::TestWithParam<std::uint16_t> {
 protected:
  QueueDeletion() {
    protocol::QueueDeclare durable;
    durable.queue = "q";
    durable.durable = true;
    client_.call(1, durable);
    client_.expect<protocol::QueueDeclareOk>();
  }

  void on_queue(const std::function<void(Loop&, QueueHost&)>& task) {
    for (std::uint16_t i = 0; i < broker_.loops(); ++i) {
      broker_.run_on(i, [&task](Loop& home) {
        queues_of(home).for_each([&](QueueHost& host) {
          if (host.identity().name == "q") task(home, host);
        });
      });
    }
  }
  void begin(bool if_empty) {
    on_queue([if_empty](Loop&, QueueHost& host) { host.begin_deletion(if_empty); });
  }
  void end_with_the_queue_there() {
    on_queue([](Loop&, QueueHost& host) { host.end_deletion(true); });
  }
  // All that was sent before has been handled, on every loop, and is on the disk.
  void settle_down() {
    for (int turn = 0; turn < 3; ++turn) {
      for (std::uint16_t i = 0; i < broker_.loops(); ++i) {
        broker_.run_on(
            i, [](Loop& loop) { journal_of(loop).commit_point().store().journal().sync(); });
      }
    }
  }
  // Whatever came before its answer would be in its place.
  void expect_silence() {
    protocol::ExchangeDeclare passive;
    passive.exchange = "amq.direct";
    passive.passive = true;
    client_.call(1, passive);
    client_.expect<protocol::ExchangeDeclareOk>();
  }
  void consume() {
    protocol::BasicConsume consume;
    consume.queue = "q";
    client_.call(1, consume);
  }

  RunningBroker broker_{GetParam()};
  WireClient client_{broker_.port()};
};

TEST_P(QueueDeletion, MessageIsNotConfirmedBeforeItIsKnownThatItsQueueStays) {
  client_.confirm();
  begin(/*if_empty=*/true);
  client_.publish("q", "a", /*persistent=*/true);
  expect_silence();
  settle_down();
  expect_silence();
  end_with_the_queue_there();
  client_.expect_confirmed_up_to(1);
  // Others are not held up for longer.
  client_.publish("q", "b", /*persistent=*/true);
  client_.expect_confirmed_up_to(2);
}

TEST_P(QueueDeletion, SecondDeletionGoesOnHoldingConfirmsWhenTheFirstIsRefused) {
  client_.confirm();
  begin(/*if_empty=*/true);
  client_.publish("q", "a", /*persistent=*/true);
  expect_silence();
  begin(/*if_empty=*/false);
  end_with_the_queue_there();
  settle_down();
  expect_silence();
  end_with_the_queue_there();
  client_.expect_confirmed_up_to(1);
}

TEST_P(QueueDeletion, QueueThatGoesWhateverItHoldsConfirmsAtOnce) {
  client_.confirm();
  begin(/*if_empty=*/false);
  client_.publish("q", "a", /*persistent=*/true);
  client_.expect_confirmed_up_to(1);
  end_with_the_queue_there();
}

TEST_P(QueueDeletion, ConsumerStartsOnceItIsKnownThatTheQueueStays) {
  begin(/*if_empty=*/false);
  consume();
  settle_down();
  on_queue([](Loop&, QueueHost& host) { EXPECT_FALSE(host.refuse_delete(true, false)); });
  end_with_the_queue_there();
  client_.expect<protocol::BasicConsumeOk>();
}

TEST_P(QueueDeletion, ConsumerThatWaitedForAQueueThatWentIsToldSo) {
  begin(/*if_empty=*/false);
  consume();
  settle_down();
  on_queue([](Loop& home, QueueHost& host) { queues_of(home).remove(host.id()); });
  EXPECT_EQ(client_.expect<protocol::ChannelClose>().reply_code, 404);
}

TEST_P(QueueDeletion, ConnectionThatEndsWhileItsConsumerWaitsLeavesNone) {
  {
    WireClient other(broker_.port());
    begin(/*if_empty=*/false);
    protocol::BasicConsume consume;
    consume.queue = "q";
    other.call(1, consume);
    settle_down();
  }
  settle_down();
  end_with_the_queue_there();
  settle_down();
  on_queue([](Loop&, QueueHost& host) { EXPECT_FALSE(host.refuse_delete(true, false)); });
}

INSTANTIATE_TEST_SUITE_P(Loops, QueueDeletion, testing::Values(1, 2, 4));

}  // namespace
}  // namespace leveret::server::queue_deletion_test
