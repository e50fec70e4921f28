#include "exchange/types/consistent_hash.h"

#include <algorithm>
#include <gtest/gtest.h>
#include <map>
#include <string>
#include <vector>

#include "broker_words.h"
#include "protocol/properties.h"

namespace leveret::exchange::consistent_hash_test {
namespace {

using protocol::BasicProperties;
using protocol::FieldTableBuilder;
using testing::Routes;

constexpr int kKeys = 50'000;

// A consistent-hash exchange "x" with queues that are made as they are bound.
class Ring {
 public:
  explicit Ring(std::string arguments = "") {
    builder_.put_exchange(
        {.name = "x", .type = ExchangeType::kConsistentHash, .arguments = std::move(arguments)});
  }
  void bind(const std::string& queue, const std::string& weight, std::string arguments = "") {
    const auto [at, fresh] = numbers_.emplace(queue, numbers_.size());
    if (fresh) builder_.put_queue(queue, {static_cast<std::uint32_t>(at->second), 1, 0});
    ASSERT_TRUE(builder_.bind(Routes::to_queue("x", queue, weight, std::move(arguments))));
  }
  void unbind(const std::string& queue, const std::string& weight, std::string arguments = "") {
    ASSERT_TRUE(builder_.unbind(Routes::to_queue("x", queue, weight, std::move(arguments))));
  }
  RouteBuilder& builder() { return builder_; }

  std::string route(RouteRequest request) {
    request.exchange = "x";
    std::vector<QueueId> ids;
    outcome = router_.route(*builder_.snapshot(), request, &ids);
    if (ids.empty()) return "";
    EXPECT_EQ(ids.size(), 1u);
    for (const auto& [name, number] : numbers_) {
      if (number == ids[0].index) return name;
    }
    return "not bound";
  }
  std::string route(std::string_view key) { return route(RouteRequest{.routing_key = key}); }
  // Of the keys "0", "1" and so on.
  std::vector<std::string> route_all() {
    std::vector<std::string> owners;
    for (int i = 0; i < kKeys; ++i) owners.push_back(route(std::to_string(i)));
    return owners;
  }

  RouteOutcome outcome;

 private:
  RouteBuilder builder_;
  Router router_;
  std::map<std::string, std::size_t> numbers_;
};

std::string queue_name(int number) {
  return "queue-" + std::to_string(number);
}

// Shares of the keys by queue.
std::map<std::string, double> shares(const std::vector<std::string>& owners) {
  std::map<std::string, double> shares;
  for (const std::string& owner : owners) shares[owner] += 1.0 / static_cast<double>(owners.size());
  return shares;
}

struct Moved {
  double to_other = 0;  // from one of the others to one of the others
  double all = 0;
};

Moved moved(const std::vector<std::string>& before, const std::vector<std::string>& after,
            const std::string& changed) {
  Moved moved;
  for (std::size_t i = 0; i < before.size(); ++i) {
    if (before[i] == after[i]) continue;
    moved.all += 1.0 / static_cast<double>(before.size());
    if (before[i] == changed || after[i] == changed) continue;
    moved.to_other += 1.0 / static_cast<double>(before.size());
  }
  return moved;
}

TEST(ConsistentHash, LoadFollowsTheWeights) {
  Ring ring;
  const std::map<std::string, int> weights{{"a", 1}, {"b", 2}, {"c", 3}, {"d", 10}, {"e", 4}};
  for (const auto& [queue, weight] : weights) ring.bind(queue, std::to_string(weight));
  const auto found = shares(ring.route_all());
  for (const auto& [queue, weight] : weights) {
    EXPECT_NEAR(found.at(queue), weight / 20.0, 0.05 * weight / 20.0) << queue;
  }
}

TEST(ConsistentHash, EqualWeightsOfManyGetEqualLoads) {
  Ring ring;
  // Many share a group: there are 256.
  for (int i = 0; i < 500; ++i) ring.bind(queue_name(i), "7");
  const auto found = shares(ring.route_all());
  EXPECT_EQ(found.size(), 500u);
  // 100 keys a queue, give or take 10: nobody is far off.
  for (const auto& [queue, share] : found) EXPECT_NEAR(share, 1.0 / 500, 0.55 / 500) << queue;
}

TEST(ConsistentHash, LargeAndSmallWeightsStandSideBySide) {
  Ring ring;
  ring.bind("small", "1");
  ring.bind("large", "4294967295");
  EXPECT_GE(shares(ring.route_all()).at("large"), 0.9999);
}

TEST(ConsistentHash, ANewDestinationTakesItsShareAndNothingElseMoves) {
  Ring ring;
  for (int i = 0; i < 10; ++i) ring.bind(queue_name(i), "1");
  const auto before = ring.route_all();
  ring.bind("new", "1");
  const auto after = ring.route_all();
  const Moved by_bind = moved(before, after, "new");
  EXPECT_EQ(by_bind.to_other, 0);
  EXPECT_NEAR(by_bind.all, 1.0 / 11, 0.05 / 11);
  ring.unbind("new", "1");
  EXPECT_EQ(ring.route_all(), before);
}

TEST(ConsistentHash, WhatLosesItsBindingLeavesItsKeysToTheOthers) {
  Ring ring;
  for (int i = 0; i < 8; ++i) ring.bind(queue_name(i), std::to_string(i + 1));
  const auto before = ring.route_all();
  ring.builder().remove_queue(queue_name(3));
  const Moved by_removal = moved(before, ring.route_all(), queue_name(3));
  EXPECT_EQ(by_removal.to_other, 0);
  EXPECT_NEAR(by_removal.all, 4.0 / 36, 0.05 * 4 / 36);
}

TEST(ConsistentHash, AmongThousandsADestinationMovesTwiceItsShareAtMost) {
  Ring ring;
  for (int i = 0; i < 1000; ++i) ring.bind(queue_name(i), "1");
  const auto before = ring.route_all();
  for (int i = 0; i < 10; ++i) ring.bind("new" + std::to_string(i), "1");
  EXPECT_LT(moved(before, ring.route_all(), "").all, 2.1 * 10 / 1010);
}

TEST(ConsistentHash, TheOrderOfBindingsAndWhatWasBoundOnceDoNotMatter) {
  Ring one;
  Ring other;
  for (int i = 0; i < 20; ++i) one.bind(queue_name(i), std::to_string(1 + i % 3));
  for (int i = 40; i-- > 0;) other.bind(queue_name(i), std::to_string(1 + i % 3));
  for (int i = 20; i < 40; ++i) other.unbind(queue_name(i), std::to_string(1 + i % 3));
  EXPECT_EQ(one.route_all(), other.route_all());
}

TEST(ConsistentHash, KeysKeepTheirQueuesFromVersionToVersion) {
  // What a durable exchange did before a restart it does after it, and after an upgrade.
  Ring ring;
  for (const char* queue : {"a", "b", "c", "d"}) ring.bind(queue, "1");
  std::string owners;
  for (int i = 0; i < 24; ++i) owners += ring.route("key-" + std::to_string(i));
  EXPECT_EQ(owners, "acaccdbdadcadababdddbbbb");
}

TEST(ConsistentHash, OfSeveralBindingsOfADestinationTheOldestCounts) {
  Ring ring;
  ring.bind("a", "1");
  ring.bind("b", "1");
  const auto even = ring.route_all();
  ring.bind("a", "8");
  ring.bind("a", "3");
  EXPECT_EQ(ring.route_all(), even);
  ring.unbind("a", "8");
  EXPECT_EQ(ring.route_all(), even);
  // Then the oldest that is left.
  ring.unbind("a", "1");
  EXPECT_NEAR(shares(ring.route_all()).at("a"), 0.75, 0.02);
  ring.unbind("a", "3");
  EXPECT_EQ(shares(ring.route_all()).size(), 1u);
}

TEST(ConsistentHash, TheSameWeightTwiceIsTwoBindings) {
  Ring ring;
  ring.bind("a", "2");
  ring.bind("a", "2", FieldTableBuilder().int32("n", 1).take());
  ring.unbind("a", "2");
  EXPECT_EQ(ring.route("k"), "a");
  ring.unbind("a", "2", FieldTableBuilder().int32("n", 1).take());
  EXPECT_EQ(ring.route("k"), "");
}

TEST(ConsistentHash, AQueueThatMovesToAnotherLoopKeepsItsKeys) {
  Ring ring;
  for (const char* queue : {"a", "b", "c"}) ring.bind(queue, "2");
  ring.bind("b", "5");
  const auto before = ring.route_all();
  ring.builder().put_queue("b", {1, 1, 3});
  EXPECT_EQ(ring.route_all(), before);
}

TEST(ConsistentHash, OnlyTheFirstRoutingKeyCounts) {
  Ring ring;
  for (int i = 0; i < 10; ++i) ring.bind(queue_name(i), "1");
  const std::string_view extra[] = {"other", "keys"};
  for (int i = 0; i < 100; ++i) {
    const std::string key = std::to_string(i);
    EXPECT_EQ(ring.route(RouteRequest{.routing_key = key, .extra_keys = extra}), ring.route(key));
  }
  EXPECT_TRUE(ring.outcome.cacheable);
}

TEST(ConsistentHash, QueuesAndExchangesOfOneNameAreTwoDestinations) {
  Routes routes;
  routes.exchange("x", "x-consistent-hash");
  routes.exchange("q", "fanout");
  routes.queues({"q", "behind"});
  routes.bind(Routes::to_queue("x", "q", "1"));
  routes.bind(Routes::to_exchange("x", "q", "1"));
  routes.bind(Routes::to_queue("q", "behind"));
  std::map<std::string, int> count;
  for (int i = 0; i < 1000; ++i) ++count[routes.publish("x", std::to_string(i))];
  EXPECT_EQ(count.size(), 2u);
  EXPECT_NEAR(count["q"], 500, 60);
  EXPECT_NEAR(count["behind"], 500, 60);
}

TEST(ConsistentHash, WithoutBindingsTheAlternateGetsTheMessage) {
  Routes routes;
  routes.exchange("x", "x-consistent-hash", "ae");
  routes.exchange("ae", "fanout");
  routes.queues({"q", "lost"});
  routes.bind(Routes::to_queue("ae", "lost"));
  EXPECT_EQ(routes.publish("x", "k"), "lost");
  routes.bind(Routes::to_queue("x", "q", "1"));
  EXPECT_EQ(routes.publish("x", "k"), "q");
}

std::string hash_header(const char* name) {
  return FieldTableBuilder().string("hash-header", name).take();
}

TEST(ConsistentHash, AHeaderDecidesWhateverTheRoutingKey) {
  Ring ring(hash_header("user"));
  for (int i = 0; i < 10; ++i) ring.bind(queue_name(i), "1");
  std::vector<std::string> owners;
  for (int i = 0; i < kKeys; ++i) {
    const std::string headers =
        FieldTableBuilder().int32("n", i).string("user", std::to_string(i)).take();
    const protocol::FieldTable table(headers);
    owners.push_back(ring.route(RouteRequest{.routing_key = "a", .headers = table}));
    if (i % 100 != 0) continue;
    EXPECT_EQ(ring.route(RouteRequest{.routing_key = "b", .headers = table}), owners.back());
  }
  for (const auto& [queue, share] : shares(owners)) EXPECT_NEAR(share, 0.1, 0.005) << queue;
  EXPECT_FALSE(ring.outcome.cacheable);
}

TEST(ConsistentHash, EqualHeaderValuesOfAnyWidthGoTogether) {
  Ring ring(hash_header("n"));
  for (int i = 0; i < 50; ++i) ring.bind(queue_name(i), "1");
  const auto route = [&](const std::string& headers) {
    return ring.route(RouteRequest{.headers = protocol::FieldTable(headers)});
  };
  EXPECT_EQ(route(FieldTableBuilder().int32("n", 77).take()),
            route(FieldTableBuilder().int64("n", 77).take()));
}

TEST(ConsistentHash, MessagesWithoutTheHeaderGoToOneDestination) {
  Ring ring(hash_header("user"));
  for (int i = 0; i < 10; ++i) ring.bind(queue_name(i), "1");
  const std::string first = ring.route("a");
  EXPECT_NE(first, "");
  EXPECT_EQ(ring.route("b"), first);
}

TEST(ConsistentHash, APropertyDecidesWhateverTheRoutingKey) {
  const auto by_property = [](const char* name, auto member, auto make_value) {
    Ring ring(FieldTableBuilder().string("hash-property", name).take());
    for (int i = 0; i < 10; ++i) ring.bind(queue_name(i), "1");
    std::vector<std::string> owners;
    for (int i = 0; i < kKeys; ++i) {
      const std::string text = std::to_string(i);
      BasicProperties properties;
      properties.type = text;
      const std::string without = protocol::encode_properties(properties);
      properties.*member = make_value(text, i);
      const std::string with = protocol::encode_properties(properties);
      owners.push_back(ring.route(RouteRequest{.routing_key = "a", .properties = with}));
      if (i % 100 != 0) continue;
      EXPECT_EQ(ring.route(RouteRequest{.routing_key = "b", .properties = with}), owners.back());
      // Lacking it, all go to one.
      EXPECT_EQ(ring.route(RouteRequest{.routing_key = text, .properties = without}),
                ring.route("no properties at all"));
    }
    for (const auto& [queue, share] : shares(owners)) EXPECT_NEAR(share, 0.1, 0.005) << name;
    EXPECT_FALSE(ring.outcome.cacheable);
  };
  const auto text = [](std::string_view t, int) { return t; };
  by_property("correlation_id", &BasicProperties::correlation_id, text);
  by_property("message_id", &BasicProperties::message_id, text);
  by_property("timestamp", &BasicProperties::timestamp,
              [](std::string_view, int i) { return static_cast<std::uint64_t>(i); });
}

}  // namespace
}  // namespace leveret::exchange::consistent_hash_test
