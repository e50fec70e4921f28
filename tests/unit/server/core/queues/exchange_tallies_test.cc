#include "server/core/queues/inspection/exchange_tallies.h"

#include <algorithm>
#include <cstdint>
#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>
#include <string>
#include <utility>
#include <vector>

#include "exchange/route_builder.h"
#include "exchange/router.h"

namespace leveret::server::exchange_tallies_test {
namespace {

struct ExchangeTalliesTest : testing::Test {
  void route(const char* name) {
    std::vector<QueueId> queues;
    const exchange::RouteSnapshotRef routes = builder.snapshot();
    router.route(*routes, {.exchange = name}, &queues);
    tallies.count(*routes, router.events());
  }

  exchange::RouteBuilder builder;
  exchange::Router router;
  ExchangeTallies tallies;
};

TEST_F(ExchangeTalliesTest, ADirectRouteHasNoEvents) {
  builder.put_exchange({.name = "a"});
  builder.put_queue("q", {1, 1, 0});
  builder.bind({.source = "a", .destination = "q"});
  route("a");
  EXPECT_TRUE(router.events().empty());
}

TEST_F(ExchangeTalliesTest, AnExchangeThatTwoPathsReachCountsTheMessageOnce) {
  for (const char* name : {"a", "b", "c"}) builder.put_exchange({.name = name});
  for (const auto& [from, to] : {std::pair("a", "b"), {"a", "c"}, {"b", "c"}, {"b", "a"}})
    builder.bind({.source = from, .destination = to, .to_exchange = true});
  route("a");
  ExchangeTallies::Flows flows = tallies.take();
  EXPECT_FALSE(flows.contains("a"));
  EXPECT_EQ(flows["b"].counts[FlowCount::kUnmatched], 0U);
  EXPECT_EQ(flows["c"].counts[FlowCount::kFromExchanges], 1U);
  EXPECT_EQ(flows["c"].counts[FlowCount::kUnmatched], 1U);
}

TEST_F(ExchangeTalliesTest, AnExchangeDoesNotInheritTheCountsOfItsSlot) {
  builder.put_exchange({.name = "old"});
  route("old");
  builder.remove_exchange("old");
  builder.put_exchange({.name = "new"});
  route("new");
  ExchangeTallies::Flows flows = tallies.take();
  EXPECT_EQ(flows["old"].counts[FlowCount::kUnmatched], 1U);
  EXPECT_EQ(flows["new"].counts[FlowCount::kUnmatched], 1U);
}

RC_GTEST_PROP(ExchangeTalliesProperty, KeepsTheLatestDistinctKeysAndCountsAll, ()) {
  using Sent = std::pair<std::string, std::string>;  // routing key and user
  ExchangeTallies tallies;
  ExchangeFlow flow;
  std::vector<Sent> expected;
  const auto steps = *rc::gen::container<std::vector<int>>(rc::gen::inRange(0, 24));
  for (const int step : steps) {
    const int client = step / 4 % 2 + 1;
    const Sent sent{std::to_string(step % 4), std::to_string(client)};
    const auto describe = [&sent] { return UnroutablePublisher{sent.second, "", ""}; };
    tallies.note_unroutable("x", sent.first, ConnectionId{static_cast<std::uint64_t>(client)},
                            describe, 0);
    if (step >= 20) flow += tallies.take()["x"];
    std::erase(expected, sent);
    expected.insert(expected.begin(), sent);
  }
  flow += tallies.take()["x"];
  expected.resize(std::min(expected.size(), ExchangeFlow::kKeysKept));
  std::vector<Sent> kept;
  kept.reserve(flow.unroutable.size());
  for (const UnroutableKey& key : flow.unroutable)
    kept.emplace_back(key.routing_key, key.publisher->user);
  RC_ASSERT(kept == expected);
  RC_ASSERT(flow.counts[FlowCount::kUnroutable] == steps.size());
}

}  // namespace
}  // namespace leveret::server::exchange_tallies_test
