#include "server/core/control/control.h"

#include <chrono>
#include <future>
#include <gtest/gtest.h>
#include <memory>
#include <string>

#include "server/core/control/queues/queue_deletion.h"
#include "server/core/control/queues/queues.h"
#include "server/core/queues/home_queues.h"
#include "server/core/queues/publish/loop_routes.h"
#include "tests/unit/server/running_broker.h"

namespace leveret::server::control_test {
namespace {

// What the control loop does when requests come close together, which clients can only provoke by
// chance.
class ControlTest : public testing::Test {
 protected:
  template <typename Result>
  struct Answer {
    std::shared_ptr<std::promise<Result>> promise = std::make_shared<std::promise<Result>>();
    Reply<Result> reply() const {
      return [to = promise](Loop&, const Result& result) { to->set_value(result); };
    }
    Result wait() const { return promise->get_future().get(); }
  };

  ControlTest() {
    on_control([](Control& control) {
      for (const ConnectionId id : {kFirst, kSecond}) {
        control.connections.open({id, 0, "test", "guest", "/", ""});
      }
    });
  }
  ~ControlTest() override {
    on_control([](Control& control) {
      for (const ConnectionId id : {kFirst, kSecond})
        close_connection(control, id, [](Loop&, Done) {});
    });
  }

  void on_control(const std::function<void(Control&)>& task) {
    broker_.run_on(broker_.loops(), [&task](Loop& loop) { task(loop.part<Control>()); });
  }
  QueueDeclared declare(const QueueDeclaration& wanted) {
    const Answer<QueueDeclared> answer;
    on_control([&](Control& control) { declare_queue(control, wanted, answer.reply()); });
    return answer.wait();
  }
  bool exists(QueueDeclaration queue) {
    queue.passive = true;
    return !declare(queue).error;
  }

  static constexpr ConnectionId kFirst{1001};
  static constexpr ConnectionId kSecond{1002};
  RunningBroker broker_{4};
};

TEST_F(ControlTest, AnExclusiveQueueOutlivesTheConnectionThatHadItsNameBefore) {
  QueueDeclaration lock;
  lock.vhost = "/";
  lock.name = "lock";
  lock.exclusive = lock.auto_delete = true;
  lock.connection = kFirst;
  const QueueId id = declare(lock).id;
  lock.connection = kSecond;
  const Answer<QueueDeclared> declared;
  std::promise<void> closed;
  on_control([&](Control& control) {
    delete_idle_queue(control, "/", "lock", id, false);
    declare_queue(control, lock, declared.reply());
    close_connection(control, kFirst, [&closed](Loop&, Done) { closed.set_value(); });
  });
  EXPECT_FALSE(declared.wait().error);
  closed.get_future().wait();
  EXPECT_TRUE(exists(lock));
}

TEST_F(ControlTest, AnAutoDeleteQueueGoesThoughItsLastConsumerLeftDuringARefusedDeletion) {
  QueueDeclaration jobs;
  jobs.vhost = "/";
  jobs.name = "jobs";
  jobs.auto_delete = true;
  const QueueId id = declare(jobs).id;
  broker_.run_on(id.loop, [&id](Loop& home) {
    queues_of(home).find(id)->publish(queue::Message::create({"", "jobs", {}, 4}, "task"));
  });
  const Answer<QueueDeleted> deleted;
  on_control([&](Control& control) {
    delete_queue(control, {"/", "jobs", kFirst, false, true}, deleted.reply());
    delete_idle_queue(control, "/", "jobs", id, false);
  });
  EXPECT_TRUE(deleted.wait().error) << "it is not empty";
  EXPECT_FALSE(exists(jobs));
}

TEST_F(ControlTest, MessagesFindAQueueWhoseDeletionIsRefusedAllTheTime) {
  QueueDeclaration jobs;
  jobs.vhost = "/";
  jobs.name = "jobs";
  jobs.durable = true;
  int refused = 0;
  for (int round = 0; round < 50 && refused < 5; ++round) {
    const QueueId id = declare(jobs).id;
    const Answer<QueueDeleted> deleted;
    on_control([&](Control& control) {
      delete_queue(control, {"/", "jobs", kFirst, false, true}, deleted.reply());
    });
    // The first look at the queue is on its way, or over.
    on_control([](Control&) {});
    const auto message = queue::Message::create({"", "jobs", {}, 4}, "task");
    broker_.run_on(id.loop, [&](Loop& home) {
      if (QueueHost* host = queues_of(home).find(id)) host->publish(message);
    });
    auto answer = deleted.promise->get_future();
    while (answer.wait_for(std::chrono::seconds(0)) != std::future_status::ready) {
      broker_.run_on(id.loop, [&](Loop& home) {
        const bool there = queues_of(home).find(id) != nullptr;
        const bool found = routes_of(home).find("/")->routes->find_queue("jobs").has_value();
        EXPECT_TRUE(found || !there);
      });
    }
    if (answer.get().error) {
      ++refused;
      on_control([&](Control& control) {
        delete_queue(control, {"/", "jobs", kFirst, false, false},
                     [](Loop&, const QueueDeleted&) {});
      });
    }
  }
  EXPECT_GT(refused, 0);
}

}  // namespace
}  // namespace leveret::server::control_test
