#include <algorithm>
#include <gtest/gtest.h>
#include <map>
#include <rapidcheck/gtest.h>
#include <set>
#include <string>
#include <vector>

#include "broker_words.h"

// x-random, x-local-random and x-modulus-hash, and what they have in common with x-consistent-hash:
// one destination a message.
namespace leveret::exchange::one_destination_test {
namespace {

using testing::Routes;

const std::vector<ExchangeType> kTypes{ExchangeType::kConsistentHash, ExchangeType::kRandom,
                                       ExchangeType::kLocalRandom, ExchangeType::kModulusHash};

struct Step {
  unsigned queue = 0;
  unsigned weight = 1;
  bool add = true;
};

std::ostream& operator<<(std::ostream& out, const Step& step) {
  return out << (step.add ? "bind q" : "unbind q") << step.queue << " " << step.weight;
}

rc::Gen<Step> any_step() {
  return rc::gen::build<Step>(
      rc::gen::set(&Step::queue, rc::gen::inRange(0u, 40u)),
      rc::gen::set(&Step::weight, rc::gen::inRange(1u, 4u)),
      rc::gen::set(&Step::add, rc::gen::weightedElement<bool>({{3, true}, {2, false}})));
}

std::string queue_name(unsigned number) {
  return "q" + std::to_string(number);
}

// The queue of each of some keys; 0 to 39, or -1 for none.
std::vector<int> route_keys(const RouteSnapshot& snapshot, Router& router) {
  std::vector<int> owners;
  std::vector<QueueId> queues;
  for (int i = 0; i < 40; ++i) {
    const std::string key = "key " + std::to_string(i);
    router.route(snapshot, {.exchange = "x", .routing_key = key}, &queues);
    RC_ASSERT(queues.size() <= 1u);
    owners.push_back(queues.empty() ? -1 : static_cast<int>(queues[0].index));
  }
  return owners;
}

void put_all(RouteBuilder* builder, ExchangeType type) {
  builder->put_exchange({.name = "x", .type = type});
  for (unsigned i = 0; i < 40; ++i) builder->put_queue(queue_name(i), {i, 1, 0});
}

// As a builder that never saw anything but these bindings.
std::vector<int> route_afresh(ExchangeType type, const std::vector<Binding>& bindings) {
  RouteBuilder builder;
  put_all(&builder, type);
  // By name, to have another order; those of one queue keep theirs.
  std::vector<Binding> sorted = bindings;
  std::ranges::stable_sort(sorted, {}, &Binding::destination);
  for (const Binding& binding : sorted) builder.bind(binding);
  Router router;
  return route_keys(*builder.snapshot(), router);
}

RC_GTEST_PROP(OneDestination, IsBoundAndOfHashesTheSameWhateverWentBefore, ()) {
  const ExchangeType type = *rc::gen::elementOf(kTypes);
  const bool is_random = type == ExchangeType::kRandom || type == ExchangeType::kLocalRandom;
  RouteBuilder builder;
  put_all(&builder, type);
  Router router(1);
  std::vector<Binding> bindings;
  std::vector<std::pair<RouteSnapshotRef, std::vector<int>>> kept;
  for (const Step& step : *rc::gen::container<std::vector<Step>>(any_step())) {
    const Binding binding =
        Routes::to_queue("x", queue_name(step.queue), std::to_string(step.weight));
    if (step.add && builder.bind(binding)) bindings.push_back(binding);
    if (!step.add && builder.unbind(binding)) std::erase(bindings, binding);
    const RouteSnapshotRef snapshot = builder.snapshot();
    const std::vector<int> owners = route_keys(*snapshot, router);
    for (const int owner : owners) {
      if (owner < 0) {
        RC_ASSERT(bindings.empty());
        continue;
      }
      RC_ASSERT(std::ranges::any_of(bindings, [&](const Binding& b) {
        return b.destination == queue_name(static_cast<unsigned>(owner));
      }));
    }
    if (is_random) continue;
    RC_ASSERT(owners == route_afresh(type, bindings));
    kept.emplace_back(snapshot, owners);
  }
  for (const auto& [snapshot, owners] : kept) RC_ASSERT(route_keys(*snapshot, router) == owners);
}

// How often each queue is chosen for one key.
std::map<std::uint32_t, int> count_choices(const RouteSnapshot& snapshot, std::uint64_t seed,
                                           int messages) {
  Router router(seed);
  std::map<std::uint32_t, int> count;
  std::vector<QueueId> queues;
  for (int i = 0; i < messages; ++i) {
    const RouteOutcome outcome =
        router.route(snapshot, {.exchange = "x", .routing_key = "k"}, &queues);
    EXPECT_FALSE(outcome.cacheable);
    EXPECT_EQ(queues.size(), 1u);
    for (const QueueId& id : queues) ++count[id.index];
  }
  return count;
}

TEST(Random, EveryDestinationIsChosenAboutAsOften) {
  for (const ExchangeType type : {ExchangeType::kRandom, ExchangeType::kLocalRandom}) {
    RouteBuilder builder;
    put_all(&builder, type);
    for (unsigned i = 0; i < 40; ++i) builder.bind(Routes::to_queue("x", queue_name(i)));
    for (const std::uint64_t seed : {1, 2, 3}) {
      const auto count = count_choices(*builder.snapshot(), seed, 40'000);
      EXPECT_EQ(count.size(), 40u);
      // Four standard deviations.
      for (const auto& [queue, times] : count) EXPECT_NEAR(times, 1000, 125) << queue;
    }
  }
}

TEST(Random, ADestinationWithTwoBindingsIsChosenTwiceAsOften) {
  RouteBuilder builder;
  put_all(&builder, ExchangeType::kRandom);
  for (const char* key : {"a", "b"}) builder.bind(Routes::to_queue("x", "q0", key));
  builder.bind(Routes::to_queue("x", "q1", "a"));
  EXPECT_NEAR(count_choices(*builder.snapshot(), 1, 9000)[0], 6000, 180);
}

TEST(Random, TwoLoopsDoNotChooseInStep) {
  RouteBuilder builder;
  put_all(&builder, ExchangeType::kRandom);
  for (unsigned i = 0; i < 40; ++i) builder.bind(Routes::to_queue("x", queue_name(i)));
  Router one;
  Router other;
  EXPECT_NE(route_keys(*builder.snapshot(), one), route_keys(*builder.snapshot(), other));
}

TEST(Random, ExchangesAreDestinations) {
  Routes routes;
  routes.exchange("x", "x-random");
  routes.exchange("f", "fanout");
  routes.queues({"a", "b", "c"});
  routes.bind(Routes::to_exchange("x", "f", "any key"));
  routes.bind(Routes::to_queue("f", "a"));
  routes.bind(Routes::to_queue("f", "b"));
  routes.bind(Routes::to_queue("x", "c", "another"));
  std::set<std::string> seen;
  for (int i = 0; i < 100; ++i) seen.insert(routes.publish("x", "k"));
  EXPECT_EQ(seen, (std::set<std::string>{"a b", "c"}));
}

TEST(ModulusHash, KeysAreSharedOutEvenly) {
  Routes routes;
  routes.exchange("x", "x-modulus-hash");
  routes.queues({"a", "b", "c", "d"});
  for (const char* queue : {"a", "b", "c", "d"}) routes.bind(Routes::to_queue("x", queue, queue));
  std::map<std::string, int> count;
  for (int i = 0; i < 20'000; ++i) ++count[routes.publish("x", std::to_string(i))];
  EXPECT_EQ(count.size(), 4u);
  for (const auto& [queue, keys] : count) EXPECT_NEAR(keys, 5000, 250) << queue;
  EXPECT_TRUE(routes.outcome.cacheable);
}

TEST(ModulusHash, AllRoutingKeysCount) {
  Routes routes;
  routes.exchange("x", "x-modulus-hash");
  routes.queues({"a", "b", "c", "d"});
  for (const char* queue : {"a", "b", "c", "d"}) routes.bind(Routes::to_queue("x", queue));
  std::set<std::string> seen;
  for (int i = 0; i < 100; ++i) {
    const std::string extra = std::to_string(i);
    seen.insert(routes.publish("x", {.key = "k", .extra_keys = {extra}}));
  }
  EXPECT_EQ(seen.size(), 4u);
}

TEST(ModulusHash, KeysKeepTheirQueuesFromVersionToVersion) {
  Routes routes;
  routes.exchange("x", "x-modulus-hash");
  routes.queues({"c", "a", "d", "b"});
  for (const char* queue : {"d", "b", "a", "c"}) routes.bind(Routes::to_queue("x", queue));
  std::string owners;
  for (int i = 0; i < 24; ++i) owners += routes.publish("x", "key-" + std::to_string(i));
  EXPECT_EQ(owners, "abbbcacccaccacbacbbcdada");
}

TEST(OneDestination, NothingBoundSendsToTheAlternate) {
  for (const char* type : {"x-random", "x-local-random", "x-modulus-hash"}) {
    Routes routes;
    routes.exchange("x", type, "ae");
    routes.exchange("ae", "fanout");
    routes.queues({"q", "lost"});
    routes.bind(Routes::to_queue("ae", "lost"));
    EXPECT_EQ(routes.publish("x", "k"), "lost");
    routes.bind(Routes::to_queue("x", "q"));
    EXPECT_EQ(routes.publish("x", "k"), "q");
  }
}

std::string refusal(ExchangeType type, const Binding& binding) {
  const auto error = RouteBuilder::validate(type, binding);
  return error ? error->text : "";
}

TEST(OneDestination, BindingsAreCheckedAsTheTypeAsks) {
  const Binding keyed = Routes::to_queue("x", "q", "key");
  EXPECT_EQ(refusal(ExchangeType::kConsistentHash, keyed),
            "PRECONDITION_FAILED - The binding key must be an integer: <<\"key\">>");
  EXPECT_EQ(refusal(ExchangeType::kLocalRandom, keyed),
            "PRECONDITION_FAILED - Non empty binding 'key' key not permitted");
  EXPECT_EQ(refusal(ExchangeType::kLocalRandom, Routes::to_exchange("x", "y")),
            "PRECONDITION_FAILED - Destination not found");
  EXPECT_EQ(refusal(ExchangeType::kLocalRandom, Routes::to_queue("x", "q")), "");
  EXPECT_EQ(refusal(ExchangeType::kRandom, keyed), "");
  EXPECT_EQ(refusal(ExchangeType::kModulusHash, keyed), "");
}

}  // namespace
}  // namespace leveret::exchange::one_destination_test
