#include "exchange/types/delayed.h"

#include <gtest/gtest.h>
#include <limits>
#include <string>

#include "broker_words.h"

namespace leveret::exchange::delayed_test {
namespace {

using testing::Routes;

std::string delay(std::int64_t ms) {
  return protocol::FieldTableBuilder().int64("x-delay", ms).take();
}

class Delayed : public ::testing::Test {
 protected:
  Delayed() {
    routes.queues({"q", "waiting"});
    put("d", "direct", QueueId{1, 1, 0});
    routes.bind(Routes::to_queue("d", "q", "k"));
  }

  void put(const std::string& name, const std::string& type, std::optional<QueueId> queue) {
    routes.builder.put_exchange(
        {.name = name,
         .type = ExchangeType::kDelayedMessage,
         .arguments = protocol::FieldTableBuilder().string("x-delayed-type", type).take(),
         .delay_queue = queue});
  }

  Routes routes;
};

TEST_F(Delayed, OnlyMessagesWithADelayWait) {
  EXPECT_EQ(routes.publish("d", "k"), "q");
  EXPECT_FALSE(routes.outcome.delayed);
  EXPECT_EQ(routes.publish("d", {.key = "k", .headers = delay(1)}), "waiting");
  EXPECT_TRUE(routes.outcome.delayed);
  EXPECT_EQ(routes.publish("d", {.key = "k", .headers = delay(-1)}), "q");
  EXPECT_EQ(routes.publish("d", {.key = "k", .headers = delay(kDelayMaxMs + 1)}), "q");
}

TEST_F(Delayed, NoRouteIsRememberedForTheKeyAlone) {
  routes.publish("d", "k");
  EXPECT_FALSE(routes.outcome.cacheable);
}

TEST_F(Delayed, AnExchangeBeforeItGivesTheMessageToItsOwnQueuesAtOnce) {
  routes.queues({"now"});
  routes.exchange("f", "fanout");
  routes.bind(Routes::to_exchange("f", "d"));
  routes.bind(Routes::to_queue("f", "now"));
  EXPECT_EQ(routes.publish("f", {.key = "k", .headers = delay(5)}), "now waiting");
}

TEST_F(Delayed, TheQueueOfAnExchangeMayChange) {
  routes.queues({"other"});
  put("d", "direct", QueueId{2, 1, 0});
  EXPECT_EQ(routes.publish("d", {.key = "k", .headers = delay(5)}), "other");
  EXPECT_EQ(routes.publish("d", "k"), "q") << "its bindings stay";
}

TEST_F(Delayed, AMessageWhoseDelayIsOverIgnoresIt) {
  const RouteSnapshotRef snapshot = routes.builder.snapshot();
  std::vector<QueueId> queues;
  const std::string headers = delay(5);
  routes.router.route(*snapshot, {"d", "k", {}, protocol::FieldTable(headers), {}, {}, true},
                      &queues);
  EXPECT_EQ(queues, (std::vector<QueueId>{{0, 1, 0}}));
}

std::int64_t of(const std::string& table) {
  return delay_of(protocol::FieldTable(table));
}

TEST(DelayOf, IsAPositiveIntegerOfAnyWidth) {
  using protocol::FieldTableBuilder;
  EXPECT_EQ(of(FieldTableBuilder().int32("x-delay", 7).take()), 7);
  EXPECT_EQ(of(FieldTableBuilder().int64("x-delay", kDelayMaxMs).take()), kDelayMaxMs);
  EXPECT_EQ(of(FieldTableBuilder().int64("x-delay", kDelayMaxMs + 1).take()), 0);
  EXPECT_EQ(of(FieldTableBuilder().int32("x-delay", 0).take()), 0);
  EXPECT_EQ(of(""), 0);
}

TEST(DelayOf, MayBeText) {
  const auto text = [](std::string_view value) {
    return of(protocol::FieldTableBuilder().string("x-delay", value).take());
  };
  EXPECT_EQ(text("7"), 7);
  EXPECT_EQ(text("+7"), 7);
  EXPECT_EQ(text(std::to_string(kDelayMaxMs)), kDelayMaxMs);
  for (const char* none : {"", "0", "-7", "7 ", " 7", "7.5", "1e3", "0x7", "++7", "+-7", "soon",
                           "315360000001", "99999999999999999999"}) {
    EXPECT_EQ(text(none), 0) << none;
  }
}

TEST(DelayOf, OfAFloatingPointNumberIsWithoutItsFraction) {
  const auto real = [](double value) {
    return of(protocol::FieldTableBuilder().real("x-delay", value).take());
  };
  EXPECT_EQ(real(7), 7);
  EXPECT_EQ(real(7.9), 7);
  EXPECT_EQ(real(kDelayMaxMs), kDelayMaxMs);
  for (const double none :
       {0.0, 0.9, -0.9, -7.0, -1e300, kDelayMaxMs + 1.0, 1e300,
        std::numeric_limits<double>::infinity(), std::numeric_limits<double>::quiet_NaN()}) {
    EXPECT_EQ(real(none), 0) << none;
  }
}

TEST(DelayOf, IsNoOtherKindOfValue) {
  EXPECT_EQ(of(protocol::FieldTableBuilder().boolean("x-delay", true).take()), 0);
  EXPECT_EQ(of(protocol::FieldTableBuilder().table("x-delay", "").take()), 0);
}

TEST(ValidateDelayed, NeedsATypeThatIsNotItself) {
  const auto check = [](const std::string& table) {
    const auto error = validate_delayed(protocol::FieldTable(table));
    return error ? error->text : std::string();
  };
  const auto type = [](std::string_view name) {
    return protocol::FieldTableBuilder().string("x-delayed-type", name).take();
  };
  EXPECT_EQ(check(type("topic")), "");
  EXPECT_EQ(check(""),
            "PRECONDITION_FAILED - Invalid argument, 'x-delayed-type' must be an existing exchange "
            "type");
  EXPECT_EQ(check(type("x-delayed-message")),
            "PRECONDITION_FAILED - Invalid argument, 'x-delayed-message' can't be used for "
            "'x-delayed-type'");
  EXPECT_EQ(check(type("odd")), "COMMAND_INVALID - unknown exchange type 'odd'");
}

}  // namespace
}  // namespace leveret::exchange::delayed_test
