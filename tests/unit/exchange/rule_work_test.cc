#include <algorithm>
#include <cstdint>
#include <functional>
#include <gtest/gtest.h>
#include <string>
#include <vector>

#include "router_rig.h"

namespace leveret::exchange::rule_work_test {
namespace {

// Far below the real limit, so that little input reaches it.
constexpr std::uint64_t kSmallLimit = 200'000;

std::string times(int count, const std::function<std::string(const std::string&)>& make) {
  std::string all;
  for (int i = 0; i < count; ++i) all += make(std::to_string(i));
  return all;
}

RouteStatus status_of(RouterRig& rig, std::string_view headers, std::string_view body,
                      std::uint64_t limit = kSmallLimit) {
  std::vector<QueueId> queues;
  const RouteRequest request{
      .exchange = "r", .headers = protocol::FieldTable(headers), .body = body, .work_max = limit};
  const RouteStatus status = rig.router.route(*rig.routes.snapshot(), request, &queues).status;
  EXPECT_TRUE(status == RouteStatus::kOk || queues.empty());
  return status;
}

TEST(RuleWork, EachKindOfWorkIsCountedAndItsRuleIsNamed) {
  protocol::FieldTableBuilder many;
  for (int i = 0; i < 1000; ++i) many.int32("h" + std::to_string(i), i);
  const std::string headers = many.take();
  const std::string text(50'000, 'a');
  const std::string numbers =
      "{\"a\": [" + times(2000, [](const auto& n) { return n + ","; }) + "0]}";
  // The last alternative keeps the rule out of the index.
  const auto any = [](const std::string& start, const std::string& end) {
    return times(100, [&](const auto& n) { return start + n + end + " OR "; }) + "size < size";
  };
  const std::vector<std::pair<std::string, std::string>> cases{
      {any("body LIKE '%a_a_b", "%'"), text},
      {any("body LIKE '%b", "%'"), text},
      {any("(body < body AND size + 1 > ", ")"), text},
      {"h0 + 1 IN (" + times(100, [](const auto&) { return "h999, "; }) + "0)", ""},
      {any("missing", " IS NOT NULL"), ""},
      {any("body.b", " IS NOT NULL"), numbers},
      {any("body.b", " IS NOT NULL"), "{" + text + " 1 2}"},
      {any("LOWER(body) = 'b", "'"), text},
      {any("LENGTH(body) < -", ""), text},
      {any("CAST(body AS NUMBER) = ", ""), text},
      {any("1e308 % 1e-300 < -", ""), text},
      {any("missing", ".a IS NOT NULL"), ""},
      {any("1 IN missing", ""), ""},
      {any("body.a[*] < -", ""), numbers},
      {any("-1 IN body.a[*].b", ""), numbers},
      {"body.a[*] = (body.a[*] < 0)", numbers},
      {"LOWER(UPPER(body)) = 'b'", text},
      {"body[*] = 1", "[" + times(50'000, [](const auto&) { return "0,"; }) + "0]"},
      {"body.a IS NULL", std::string(kSmallLimit + 1, ' ')},
  };
  for (const auto& [rule, body] : cases) {
    RouterRig rig;
    rig.routes.bind(RouterRig::binding(0, "size + 1 > 0"));
    rig.routes.bind(RouterRig::binding(1, rule));
    ASSERT_EQ(status_of(rig, headers, body), RouteStatus::kTooCostly) << rule;
    EXPECT_LT(rig.router.rule_work(), 2 * kSmallLimit) << rule;
    EXPECT_EQ(rig.router.costly_rule().rule, rule);
    EXPECT_EQ(rig.router.costly_rule().destination, "1");
    if (rule.starts_with("1e308")) continue;  // Its cost does not depend on the message.
    EXPECT_EQ(status_of(rig, "", "small"), RouteStatus::kOk) << rule;
  }
}

TEST(RuleWork, LookUpsOfTheIndexAreCounted) {
  RouterRig rig;
  for (int i = 0; i < 100; ++i) {
    rig.routes.bind(RouterRig::binding(1, "body.a[" + std::to_string(1900 + i) + "] = 1"));
  }
  const std::string body = "{\"a\": [" + times(2000, [](const auto& n) { return n + ","; }) + "0]}";
  ASSERT_EQ(status_of(rig, "", body), RouteStatus::kTooCostly);
  EXPECT_TRUE(rig.router.costly_rule().rule.starts_with("body.a["));
}

TEST(RuleWork, TheCostliestRuleIsNamedWheneverItRuns) {
  // Each function costs a tenth of the limit, so only all rules together exceed it.
  const std::string body(kSmallLimit / 20, 'a');
  const std::string costliest =
      "LOWER(LOWER(body)) = 'b' OR LOWER(UPPER(body)) = 'b' OR UPPER(LOWER(body)) = 'b'";
  std::vector<std::string> rules{costliest, "UPPER(UPPER(UPPER(body))) = 'b'", "LOWER(body) = 'b'"};
  std::ranges::sort(rules);
  do {
    RouterRig rig;
    for (const std::string& rule : rules) rig.routes.bind(RouterRig::binding(1, rule));
    ASSERT_EQ(status_of(rig, "", body), RouteStatus::kTooCostly);
    EXPECT_EQ(rig.router.costly_rule().rule, costliest);
  } while (std::ranges::next_permutation(rules).found);
}

TEST(RuleWork, CheapRulesOfAllExchangesAddUp) {
  RouterRig rig;
  rig.routes.put_exchange({.name = "next", .type = ExchangeType::kRouter});
  for (int i = 0; i < 3000; ++i) {
    Binding binding = RouterRig::binding(1, "size < size - " + std::to_string(i));
    rig.routes.bind(binding);
    binding.source = "next";
    rig.routes.bind(binding);
  }
  ASSERT_EQ(status_of(rig, "", "", UINT64_MAX), RouteStatus::kOk);
  const std::uint64_t enough_for_one = rig.router.rule_work() * 3 / 2;
  rig.routes.bind({.source = "r", .destination = "next", .to_exchange = true});
  EXPECT_EQ(status_of(rig, "", "", enough_for_one), RouteStatus::kTooCostly);
}

TEST(RuleWork, OrdinaryRulesOnALargeBodyStayFarBelowTheLimit) {
  RouterRig rig;
  for (int i = 0; i < 20; ++i) {
    rig.routes.bind(RouterRig::binding(1, "body LIKE '%customer " + std::to_string(i) + "!%'"));
  }
  for (int i = 0; i < 1000; ++i) {
    rig.routes.bind(RouterRig::binding(2, "body.field" + std::to_string(i) + " > 5"));
  }
  const std::string body =
      "{\"text\": \"" +
      times(20'000,
            [](const auto&) { return "the cat catches a mouse in the cellar, of course. "; }) +
      "\", \"field7\": 6}";
  EXPECT_EQ(rig.route("", body), "2");
  EXPECT_LT(rig.router.rule_work(), config::rule::kMessageWorkMax / 4);
}

}  // namespace
}  // namespace leveret::exchange::rule_work_test
