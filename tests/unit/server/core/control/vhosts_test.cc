#include "server/core/control/vhosts.h"

#include <atomic>
#include <cerrno>
#include <cstdint>
#include <gtest/gtest.h>
#include <memory>
#include <sqlite3.h>
#include <string>
#include <vector>

#include "server/core/control/listing.h"
#include "server/core/control/queues/queues.h"
#include "server/core/control/routes/bindings.h"
#include "server/core/control/routes/exchanges.h"
#include "server/core/queues/publish/loop_routes.h"
#include "tests/unit/server/running_broker.h"
#include "tests/unit/server/wire_client.h"

namespace leveret::server::vhosts_test {
namespace {

std::atomic<bool> database_disk_is_full{false};

ssize_t write_unless_full(int file, const void* bytes, std::size_t size, off_t at) {
  if (!database_disk_is_full) return ::pwrite(file, bytes, size, at);
  errno = ENOSPC;
  return -1;
}

class VhostsTest : public testing::TestWithParam<std::uint16_t> {
 protected:
  static void SetUpTestSuite() {
    sqlite3_vfs* files = sqlite3_vfs_find(nullptr);
    files->xSetSystemCall(files, "pwrite64",
                          reinterpret_cast<sqlite3_syscall_ptr>(write_unless_full));
  }
  void add_vhost(const std::string& name) {
    broker_.ask_control<Done>([&](Control& control, const Reply<Done>& reply) {
      config::VhostDefinition definition;
      definition.name = name;
      put_vhost(control, definition, config::Origin::kClient);
      control.turn.when_installed([reply](Loop& loop) { reply(loop, {}); });
    });
  }
  void add_exchange(const std::string& vhost, const std::string& type, const std::string& key = "",
                    const std::string& value = "") {
    ExchangeDeclaration wanted;
    wanted.vhost = vhost;
    wanted.name = wanted.type = type;
    wanted.durable = true;
    if (!key.empty()) wanted.arguments = protocol::FieldTableBuilder().string(key, value).take();
    EXPECT_FALSE(broker_.ask_control<ErrorResult>(
        [&](Control& control, const auto& reply) { declare_exchange(control, wanted, reply); }));
  }
  void bind(const std::string& vhost, const exchange::Binding& binding) {
    BindingChange change;
    change.vhost = vhost;
    change.binding = binding;
    EXPECT_FALSE(broker_.ask_control<ErrorResult>(
        [&](Control& control, const auto& reply) { change_binding(control, change, reply); }));
  }
  // One of everything, with the queues that exchanges keep for themselves.
  void furnish(const std::string& vhost) {
    add_exchange(vhost, "x-router", "x-control-queue", "control");
    add_exchange(vhost, "x-delayed-message", "x-delayed-type", "direct");
    QueueDeclaration jobs;
    jobs.vhost = vhost;
    jobs.name = "jobs";
    jobs.durable = true;
    broker_.ask_control<QueueDeclared>(
        [&](Control& control, const auto& reply) { declare_queue(control, jobs, reply); });
    bind(vhost, {"x-router", "jobs"});
    bind(vhost, {"amq.topic", "amq.fanout", true});
  }
  ErrorResult remove(const std::string& vhost) {
    return broker_.ask_control<ErrorResult>(
        [&](Control& control, const auto& reply) { remove_vhost(control, vhost, reply); });
  }
  // All that is listed, but for the exchanges that every vhost has.
  std::string listed() {
    return broker_.ask_control<std::string>([](Control& control, const auto& reply) {
      std::string text;
      for (const auto& [name, vhost] : control.vhosts.all()) {
        text += "[" + name + "]";
        for (const ListedExchange& exchange : list_exchanges(control, {name})) {
          if (!exchange.spec.name.empty() && !exchange.spec.name.starts_with("amq."))
            text += " " + exchange.spec.name;
        }
        std::set<std::string> queues;
        for (const ListedQueue& queue : list_queues(control, {name}))
          queues.insert(queue.definition.name);
        for (const std::string& queue : queues) text += " " + queue;
        for (const auto& bound : list_bindings(control, {name})) {
          if (!bound.source.empty()) text += " " + bound.source + ">" + bound.destination;
        }
      }
      reply(control.loop, text);
    });
  }
  struct Hosted {
    QueueIdentity identity;
    queue::QueueCounts counts;
  };
  std::vector<Hosted> queue_states() {
    std::vector<Hosted> all;
    for (std::uint16_t i = 0; i < broker_.loops(); ++i) {
      broker_.run_on(i, [&all](Loop& loop) {
        queues_of(loop).for_each([&all](QueueHost& host) {
          all.push_back({host.identity(), host.counts()});
        });
      });
    }
    return all;
  }

  RunningBroker broker_{GetParam()};
};

TEST_P(VhostsTest, TheControlLoopListsWhatItOwns) {
  furnish("/");
  EXPECT_EQ(listed(),
            "[/] x-delayed-message x-router amq.delayed-x-delayed-message control jobs "
            "amq.topic>amq.fanout x-router>jobs");
}

TEST_P(VhostsTest, ARemovedVhostLeavesNothingOnALoopOrOnTheDisk) {
  add_vhost("shop");
  furnish("shop");
  WireClient neighbour(broker_.port());
  std::weak_ptr<const VhostView> view;
  broker_.run_on(0, [&view](Loop& loop) { view = routes_of(loop).find("shop"); });
  ASSERT_FALSE(view.expired());
  EXPECT_FALSE(remove("shop"));
  EXPECT_TRUE(view.expired());
  EXPECT_TRUE(queue_states().empty());
  EXPECT_EQ(listed(), "[/]");
  neighbour.declare("still-served");
  neighbour.call(0, protocol::ConnectionClose{});
  neighbour.expect<protocol::ConnectionCloseOk>();
  broker_.restart();
  EXPECT_EQ(listed(), "[/]");
}

TEST_P(VhostsTest, ItsClientsAreClosedAndAVhostOfTheSameNameBeginsEmpty) {
  furnish("/");
  WireClient owner(broker_.port());
  WireClient publisher(broker_.port());
  protocol::QueueDeclare exclusive;
  exclusive.queue = "mine";
  exclusive.exclusive = true;
  owner.call(1, exclusive);
  owner.expect<protocol::QueueDeclareOk>();
  owner.consume("mine");
  for (int i = 0; i < 1000; ++i) publisher.publish("jobs", "task", /*persistent=*/true);
  EXPECT_FALSE(remove("/"));
  add_vhost("/");
  owner.expect_forced_close();
  publisher.expect_forced_close();
  EXPECT_EQ(listed(), "[/]");
  WireClient next(broker_.port());
  next.declare("jobs");
  next.confirm();
  next.publish("jobs", "task");
  next.expect_confirmed_up_to(1);
  EXPECT_EQ(queue_states().at(0).counts.ready, 1U);
}

TEST_P(VhostsTest, ARemovalThatCannotBeStoredIsTakenBack) {
  add_exchange("/", "topic");
  bind("/", {"topic", "amq.fanout", true});
  WireClient client(broker_.port());
  database_disk_is_full = true;
  EXPECT_TRUE(remove("/"));
  database_disk_is_full = false;
  client.declare("served");
  EXPECT_EQ(listed(), "[/] topic served topic>amq.fanout");
}

INSTANTIATE_TEST_SUITE_P(Loops, VhostsTest, testing::Values(1, 2, 4));

}  // namespace

}  // namespace leveret::server::vhosts_test
