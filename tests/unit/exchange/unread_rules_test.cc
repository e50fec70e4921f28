#include <cstdint>
#include <gtest/gtest.h>
#include <random>
#include <set>
#include <string>
#include <tuple>
#include <vector>

#include "config/rule/parser.h"
#include "exchange/content/message_fields.h"
#include "exchange/content/recipient.h"
#include "router_rig.h"

namespace leveret::exchange::unread_rules_test {
namespace {

using enum config::rule::ReadProblem;

std::set<std::string> missed(const RouterRig& rig) {
  std::set<std::string> names;
  for (const UnreadRule& it : rig.router.unread_rules())
    names.emplace(it.recipient == nullptr ? "others" : it.recipient->destination_name.view());
  return names;
}

TEST(UnreadRules, TheCauseIsFoundWithAndWithoutTheIndex) {
  const std::vector<std::tuple<std::string, std::string, ReadProblem>> cases{
      {"body.a > 1", std::string(1'100'000, ' '), kTooLarge},
      {"body.a > 1", "<a/>", kMalformed},
      {"body.a > 1", R"({"a": NaN})", kMalformed},
      {"NOT EXISTS(body.a)", R"({"b" 1, "a": 1})", kMalformed},
      {"NOT EXISTS(body.a)", "<a/>", kMalformed},
      {"EXISTS(body.a)", "<a/>", kMalformed},
      {"body.a IS NOT NULL", "<a/>", kMalformed},
      {"1 NOT IN body.a", "<a/>", kMalformed},
      {"ANY(body AS i, i.a = 1 AND i.b > 1)", "<a/>", kMalformed},
      {"ANY(body AS i, CAST(i.a AS NUMBER) = 1 AND i.b > 1)", R"([{"a": "x", "b": 2}])",
       kNotNumber},
      {"LOWER(body) LIKE '%a%'", "\xFF", kNotText},
      {"CAST(body AS TIMESTAMP) > 1", "2026-03-01T10:00:00", kNotTime},
      {"CAST(body AS TIMESTAMP) > 1", "2026-03-01", kNotTime},
      {"CAST(body[0] AS NUMBER) + 1 > 1", "[true]", kNotNumber},
      {"IN_CIDR(body, '10.0.0.0/8')", "host", kNotAddress},
      {"UNPACK(body, 0, 'i') = 1", "abc", kTooShort},
      {"UNPACK(body, 8, '?')", "abc", kTooShort},
      {"body.a > 1", "{}", kNone},
      {"body.a > 1", "", kNone},
      {"CAST(body[0] AS TIMESTAMP) > 1", "[null]", kNone},
      {"body.a = 1 AND size > 9", "<a/>", kNone},
      {"body.a = 1 AND absent > 9", "<a/>", kNone},
      {"CAST(body AS NUMBER) IS NOT NULL AND CAST(body AS NUMBER) = 1", "x", kNone},
      {"ANY(body AS i, CAST(i.a AS NUMBER) = 1 AND i.b > 1)", R"([{"a": "x"}, {"b": 2}])", kNone},
  };
  for (const auto& [rule, body, problem] : cases) {
    for (const std::string& text : {rule, rule + " OR size <> size"}) {
      RouterRig rig;
      rig.routes.bind(RouterRig::binding(0, "TRUE"));
      rig.routes.bind(RouterRig::binding(1, text));
      EXPECT_EQ(rig.route("", body), "0") << text;
      const auto& unread = rig.router.unread_rules();
      EXPECT_EQ(unread.empty() ? kNone : unread.front().problem, problem) << text;
    }
  }
}

TEST(UnreadRules, TheIndexNamesTheSameQueuesAsThePlainEvaluation) {
  const std::vector<std::string> terms{"body.a = 1",
                                       "body.b > 1",
                                       "size > 5",
                                       "size = 4",
                                       "absent = 1",
                                       "CAST(body.a AS NUMBER) < 5",
                                       "EXISTS(body.c)",
                                       "NOT EXISTS(body.b)",
                                       "2 IN body.c",
                                       "body.d IS NULL",
                                       "UNPACK(body, 9, 'b') > 0",
                                       "body LIKE '%x%'"};
  std::mt19937 random(1);
  for (int round = 0; round < 100; ++round) {
    RouterRig rig;
    std::vector<config::rule::Expression> rules;
    for (int queue = 0; queue < 6; ++queue) {
      std::string text = terms[random() % terms.size()];
      for (auto more = random() % 3; more > 0; --more)
        text.append(random() % 3 == 0 ? " OR " : " AND ").append(terms[random() % terms.size()]);
      rig.routes.bind(RouterRig::binding(queue, text));
      std::string error;
      rules.push_back(*config::rule::parse(text, &error));
    }
    for (const char* body : {"<a/>", "\xFF", "{}", R"({"a": "x", "b": 2})", R"({"a": 1, "b" 2})"}) {
      const RouteRequest request{.body = body};
      MessageFields fields;
      fields.show(request);
      std::set<std::string> expected;
      for (std::size_t i = 0; i < rules.size(); ++i) {
        if (apply_rule(rules[i], fields).problem != kNone) expected.insert(std::to_string(i));
      }
      rig.route("", body);
      ASSERT_EQ(missed(rig), expected) << round << " " << body;
    }
  }
}

TEST(UnreadRules, AQueueThatGetsTheMessageOrIsOutrankedMissesNothing) {
  RouterRig rig(config::Conflict::kFirst);
  rig.routes.bind(RouterRig::binding(0, "size > 0", 5));
  rig.routes.bind(RouterRig::binding(0, "body.a = 0", 9));
  rig.routes.bind(RouterRig::binding(1, "body.a = 1", 9));
  rig.routes.bind(RouterRig::binding(2, "body.a = 2", 1));
  rig.routes.bind(RouterRig::binding(3, "body.a <> 3", 1));
  EXPECT_EQ(rig.route("", "<a/>"), "0");
  EXPECT_EQ(missed(rig), std::set<std::string>{"1"});
}

TEST(UnreadRules, TheWorkDoesNotGrowWithTheRules) {
  for (const std::string start : {"body.a = ", "body.a > ", "1 = body.a"}) {
    RouterRig rig;
    for (int i = 0; i < 1000; ++i)
      rig.routes.bind(RouterRig::binding(1, start + std::to_string(i) + " AND size <> 0"));
    rig.route("", "<a/>");
    EXPECT_EQ(missed(rig), (std::set<std::string>{"1", "others"})) << start;
    EXPECT_LT(rig.router.rule_work(), 10'000U) << start;
  }
}

TEST(UnreadRules, LookingForThemDoesNotGetAMessageRefused) {
  RouterRig rig;
  rig.routes.bind(RouterRig::binding(0, "TRUE"));
  for (int i = 0; i < 40; ++i)
    rig.routes.bind(RouterRig::binding(1, "LOWER(body) <> 'a' AND body.a = " + std::to_string(i)));
  EXPECT_EQ(rig.route("", std::string(1'000'000, 'a')), "0");
}

}  // namespace
}  // namespace leveret::exchange::unread_rules_test
