#include "server/core/control/turn.h"

#include <atomic>
#include <future>
#include <gtest/gtest.h>
#include <string>

#include "server/core/control/queues/queues.h"
#include "tests/unit/server/running_broker.h"

namespace leveret::server::turn_test {
namespace {

TEST(Turn, ARepeatedDeclareWaitsForOtherLoopsOnlyWhileAChangeIsPending) {
  for (const bool durable : {false, true}) {
    std::atomic<int> answers = 0;
    RunningBroker broker(4);
    const auto declare = [&](const std::string& name) {
      broker.run_on(broker.loops(), [&](Loop& loop) {
        QueueDeclaration wanted;
        wanted.vhost = "/";
        wanted.name = name;
        wanted.durable = durable;
        declare_queue(loop.part<Control>(), wanted, [&answers](Loop&, const auto&) { ++answers; });
      });
    };
    const auto settle = [&broker] {
      broker.ask_control<Done>([](Control& control, const Reply<Done>& reply) {
        control.turn.when_installed([reply](Loop& loop) { reply(loop, {}); });
      });
      for (std::uint16_t i = 0; i < broker.loops(); ++i) broker.run_on(i, [](Loop&) {});
    };
    declare("old");
    settle();
    std::promise<void> release;
    broker.run_on(1, [released = release.get_future().share()](Loop& loop) {
      loop.post([released](Loop&) { released.wait(); });
    });

    declare("old");
    EXPECT_EQ(answers, 2);
    for (int i = 0; i < 50; ++i) declare("new");
    EXPECT_EQ(answers, 2);
    release.set_value();
    settle();
    EXPECT_EQ(answers, 52);
  }
}

}  // namespace
}  // namespace leveret::server::turn_test
