#include "exchange/content/rule_statistics.h"

#include <algorithm>
#include <array>
#include <gtest/gtest.h>
#include <map>
#include <memory>
#include <rapidcheck/gtest.h>
#include <string>
#include <thread>
#include <vector>

#include "exchange/content/content_matcher.h"
#include "exchange/content/rule_advice.h"
#include "exchange/content/rule_trial.h"
#include "router_rig.h"

namespace leveret::exchange::rule_statistics_test {
namespace {

using config::Conflict;

struct KnownRule {
  const char* text;
  bool (*holds)(int n);
};
// The index finds the last two rules more than once for some messages.
constexpr std::array<KnownRule, 5> kRules{{
    {"n = 1", [](int n) { return n == 1; }},
    {"n > 1", [](int n) { return n > 1; }},
    {"n % 2 = 0", [](int n) { return n % 2 == 0; }},
    {"n = 2 OR twin = 2", [](int n) { return n == 2; }},
    {"n = 3 OR n >= 2", [](int n) { return n >= 2; }},
}};

std::string headers_with(int n) {
  return protocol::FieldTableBuilder().int32("n", n).int32("twin", n).take();
}

// A router with at most one rule for each queue, and a naive model of it.
struct CountingRig : RouterRig {
  struct Bound {
    std::size_t rule = 0;
    int priority = 0;
    std::int64_t ordinal = 0;
    std::uint64_t count = 0;
  };

  explicit CountingRig(Conflict conflict) : RouterRig(conflict) {
    spec.counters = std::make_shared<RouterCounters>();
    routes.put_exchange(spec);
  }

  static Binding binding_of(int queue, const Bound& rule) {
    Binding made = binding(queue, kRules[rule.rule].text, rule.priority);
    made.ordinal = rule.ordinal;
    return made;
  }

  // An existing rule is replaced, and keeps its age and its count.
  Bound drafted(int queue, std::size_t rule, int priority) const {
    Bound draft = bound.contains(queue) ? bound.at(queue) : Bound{.ordinal = last_ordinal + 1};
    draft.rule = rule;
    draft.priority = priority;
    return draft;
  }

  void put(int queue, const Bound& rule) {
    remove(queue);
    routes.bind(binding_of(queue, rule));
    bound[queue] = rule;
    last_ordinal = std::max(last_ordinal, rule.ordinal);
  }

  void remove(int queue) {
    if (const auto old = bound.extract(queue)) routes.unbind(binding_of(queue, old.mapped()));
  }

  std::vector<int> recipients(int n) const {
    std::vector<int> all;
    for (const auto& [queue, rule] : bound) {
      if (kRules[rule.rule].holds(n)) all.push_back(queue);
    }
    if (spec.router.conflict == Conflict::kAll || all.empty()) return all;
    const auto rank = [this](int queue) {
      const Bound& rule = bound.at(queue);
      return spec.router.conflict == Conflict::kLast ? std::pair(0, rule.ordinal)
                                                     : std::pair(rule.priority, -rule.ordinal);
    };
    return {
        *std::max_element(all.begin(), all.end(), [&](int a, int b) { return rank(a) < rank(b); })};
  }

  RuleStatistics& statistics() {
    return *ContentMatcher::find(*routes.snapshot(), "r")->statistics();
  }

  std::map<int, Bound> bound;
  std::int64_t last_ordinal = 0;
};

std::vector<int> predicted_recipients(CountingRig& rig, const Binding& draft, int n) {
  const std::string headers = headers_with(n);
  const auto trial = try_rules(*rig.routes.snapshot(), "r",
                               {.exchange = "r", .headers = protocol::FieldTable(headers)}, &draft);
  std::vector<int> queues;
  for (const RuleTrial::Match& match : trial->matches) {
    if (!match.is_outranked) queues.push_back(std::stoi(match.binding.destination));
  }
  std::sort(queues.begin(), queues.end());
  return queues;
}

RC_GTEST_PROP(RuleStatisticsModel, CountsAndTrialsAgreeWithANaiveRouter, ()) {
  CountingRig rig(*rc::gen::element(Conflict::kAll, Conflict::kFirst, Conflict::kLast));
  const auto below = [](int end) { return *rc::gen::resize(100, rc::gen::inRange(0, end)); };
  std::uint64_t unmatched = 0;
  for (int step = 0; step < 15; ++step) {
    const int queue = below(4);
    const int n = below(4);
    if (below(4) == 0) {
      rig.remove(queue);
    } else {
      const auto draft = rig.drafted(queue, static_cast<std::size_t>(below(5)), below(2));
      const auto predicted = predicted_recipients(rig, CountingRig::binding_of(queue, draft), n);
      rig.put(queue, draft);
      RC_ASSERT(predicted == rig.recipients(n));
    }
    rig.route(headers_with(n), "");
    for (const int recipient : rig.recipients(n)) ++rig.bound[recipient].count;
    if (rig.recipients(n).empty()) ++unmatched;
    for (const auto& entry : rig.bound)
      RC_ASSERT(rig.statistics().read(entry.second.ordinal, 0).count == entry.second.count);
    RC_ASSERT(rig.statistics().read_unmatched(0).count == unmatched);
  }
}

TEST(RuleStatisticsTest, TheRateFollowsTheLastTwoSamples) {
  RuleStatistics statistics;
  const auto counter = statistics.counter_for(1);
  counter->increment();
  EXPECT_TRUE(statistics.sample(1000));
  for (int i = 0; i < 50; ++i) counter->increment();
  EXPECT_FALSE(statistics.sample(5999));
  EXPECT_TRUE(statistics.sample(6000));
  EXPECT_EQ(statistics.read(1, 6000).per_second, 10);
  EXPECT_TRUE(statistics.sample(11000));
  EXPECT_EQ(statistics.read(1, 11000).per_second, 0);
  EXPECT_EQ(statistics.read(1, 11000).count, 51U);
}

TEST(RuleStatisticsTest, ThreadsLoseNoCountAndLeaveTheNeighboursAlone) {
  MatchCounter::Pool pool;
  const MatchCounter counted = pool.take();
  const MatchCounter neighbour = pool.take();
  std::array<std::thread, 5> threads;
  for (std::thread& thread : threads) {
    thread = std::thread([&counted] {
      for (int i = 0; i < 10000; ++i) counted.increment();
    });
  }
  for (std::thread& thread : threads) thread.join();
  EXPECT_EQ(counted.total(), 50000U);
  EXPECT_EQ(neighbour.total(), 0U);
}

TEST(RuleStatisticsTest, OnlyMisplacedRulesAreReported) {
  for (const char* name : {"rule", "x-rules", "X-Rule", "x_rule", "x-rlue"})
    EXPECT_TRUE(resembles_rule_argument(name)) << name;
  for (const char* name : {"role", "x-match", "x-priority", "route", ""})
    EXPECT_FALSE(resembles_rule_argument(name)) << name;
  for (const char* key : {"body.currency = 'USD'", "total>1", "a IS NULL"})
    EXPECT_TRUE(looks_like_rule(key)) << key;
  for (const char* key : {"order.created", "region=eu", "eu-west", "two words", ""})
    EXPECT_FALSE(looks_like_rule(key)) << key;
}

}  // namespace
}  // namespace leveret::exchange::rule_statistics_test
