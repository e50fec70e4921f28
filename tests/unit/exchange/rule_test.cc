#include <gtest/gtest.h>

#include "config/rule/parser.h"
#include "exchange/content/rule_index.h"
#include "router_rig.h"

namespace leveret::exchange {
namespace {

std::string error_of(const std::string& rule) {
  std::string error;
  config::rule::parse(rule, &error);
  return error;
}

std::string truth(const std::string& rule, std::string_view body = "") {
  if (std::string error = error_of(rule); !error.empty()) return error;
  RouterRig rig;
  rig.routes.bind(RouterRig::binding(1, rule));
  rig.routes.bind(RouterRig::binding(0, "NOT (" + rule + ")"));
  const std::string queues = rig.route("", body);
  if (queues.empty()) return "unknown";
  if (queues == "01") return "both";
  return queues == "1" ? "true" : "false";
}

std::string repeat(const std::string& text, int count) {
  std::string all;
  while (count-- > 0) all += text;
  return all;
}

TEST(Rule, OperatorsBindAsInSql) {
  for (const char* rule : {"1 + 2 * 3 = 7", "8 - 2 - 1 = 5", "8 / 2 / 2 = 2", "- -2 = +2", "1-1=0",
                           "TRUE or TRUE and FALSE", "not 1 = 2", "2 BETWEEN 1 AND 3 AND TRUE",
                           "'it''s' LIKE 'it_s'", "1 != 2"}) {
    EXPECT_EQ(truth(rule), "true") << rule;
  }
}

TEST(Rule, NumbersAreExactAsFarAsTheyCanBe) {
  for (const char* rule :
       {"9007199254740993 > 9007199254740992.0", "9223372036854775807 + 1 > 0",
        "-9223372036854775808 / -1 > 0", "7 / 2 = 3.5", ".5 = 5E-1", "1 / 0 IS NULL"}) {
    EXPECT_EQ(truth(rule), "true") << rule;
  }
  EXPECT_EQ(truth("body[0] = 9007199254740993", "[9007199254740992]"), "false");
  EXPECT_EQ(truth("body[0] = 0 AND body[1] > 1e29", "[-0.0, 123456789012345678901234567890]"),
            "true");
}

TEST(Rule, LikeCountsCharactersAndKnowsItsEscape) {
  EXPECT_EQ(truth("body LIKE '_%_€'", "äö€"), "true");
  EXPECT_EQ(truth("body LIKE '%__'", "€"), "false");
  EXPECT_EQ(truth("body LIKE '5§%§_§§' ESCAPE '§'", "5%_§"), "true");
  EXPECT_EQ(truth("body LIKE '5\\%' ESCAPE '\\'", "50"), "false");
  EXPECT_EQ(truth("body LIKE '" + repeat("%a", 100) + "%b%'", std::string(1000000, 'a')), "false");
}

TEST(Rule, PathsReachIntoJson) {
  const char* body =
      R"( {"gr\u00f6\u00dfe": "a\"b", "in": {"a b": [null, {}], "0": 1}, "c": "d"} )";
  for (const char* rule : {"body.größe = 'a\"b'", "body.größe < body.c",
                           "body.in.\"a b\"[0] IS NULL", "body.in.\"a b\"[1] IS NOT NULL",
                           "body.in[0] IS NULL AND body.in.\"0\" = 1", "body.c.d IS NULL"}) {
    EXPECT_EQ(truth(rule, body), "true") << rule;
  }
  for (const char* broken : {"", "1", R"({"a": 1)", R"({"a": 1} x)", R"({"a" 1})", R"({"a": 1x})",
                             "{\"a\": 1, \"b\": \"\xFF\"}", R"({"b": [[{})", R"({"ab": 1})"}) {
    EXPECT_EQ(truth("body.a = 1 OR body.b[0][1] = 1", broken), "unknown") << broken;
  }
}

TEST(Rule, AMistakeIsToldWithItsColumn) {
  EXPECT_EQ(error_of(""), "column 1: expected a value, found the end");
  EXPECT_EQ(error_of("größe == 1"), "column 8: expected a value, found =");
  EXPECT_EQ(error_of("a = 'x"), "column 5: expected a closing quote, found 'x");
  EXPECT_EQ(error_of("a = ‘x’"), "column 5: expected a value, found ‘");
  EXPECT_EQ(error_of("a + 1"), "column 6: expected a comparison, found the end");
  EXPECT_EQ(error_of("a * 'x' = 1"), "column 5: expected a number or a field, found 'x'");
  for (const char* rule :
       {"(a", "a IN ()", "a BETWEEN 1", "a NOT 1", "a IS 1", "a LIKE b", "a > 10k", "a = 1 b",
        "a.b", "properties.colour", "body[-1]", "body.", "a LIKE '!' ESCAPE '!'",
        "a LIKE '' ESCAPE ''", "a < 1e999", "a = '\xFF'"}) {
    EXPECT_TRUE(error_of(rule).starts_with("column ")) << rule;
  }
}

TEST(Rule, LengthAndDepthHaveLimitsButLongListsAreFine) {
  for (const std::string& rule : {repeat("(", 4000), repeat("NOT ", 2000), repeat("-", 4000),
                                  repeat("a+", 4000), "body" + repeat(".a", 4000)}) {
    EXPECT_NE(error_of(rule).find("depth"), std::string::npos) << error_of(rule);
  }
  EXPECT_NE(error_of(repeat("a", 8193)).find("length"), std::string::npos);
  EXPECT_EQ(truth(repeat("size = 1 OR ", 600) + "size = 0"), "true");
  EXPECT_EQ(truth(repeat("size IN (0, 1, 2) AND ", 300) + "TRUE"), "true");
  // The index leaves conditions out here, which count all the same.
  EXPECT_EQ(truth(repeat("size = 0 AND ", 20) + "size = 1"), "false");
  EXPECT_EQ(truth(repeat("size IN (0, 1, 2) AND ", 3) + "size IN (1, 2, 3)"), "false");
}

TEST(RuleIndex, LeavesOutRulesThatCannotMatch) {
  const std::string headers =
      protocol::FieldTableBuilder().string("region", "eu").int32("n", 500).take();
  const RouteRequest request{.routing_key = "500.created",
                             .headers = protocol::FieldTable(headers)};
  for (const char* form : {"region = 'eu' AND n = #", "n IN (#, -1)", "n = # OR m = #",
                           "region = 'eu' AND n BETWEEN # AND #.5",
                           "size >= 0 AND # <= n AND n < #.5", "routing_key LIKE '#.%'"}) {
    RuleIndex index;
    for (std::uint64_t i = 0; i < 1000; ++i) {
      std::string rule;
      for (const char c : std::string_view(form))
        rule += c == '#' ? std::to_string(i) : std::string(1, c);
      std::string error;
      index.add(std::make_shared<Recipient>(
                    Recipient{{config::rule::parse(rule, &error)}, Destination::queue({}), 0, i}),
                {});
    }
    MessageFields fields;
    fields.show(request, 0);
    RuleIndex::Candidates found;
    index.find_by_rule(fields, &found);
    ASSERT_EQ(found.matching.size() + found.undecided.size(), 1u) << form;
    EXPECT_EQ((found.matching.empty() ? found.undecided : found.matching)[0]->id, 500u);
  }
}

}  // namespace

}  // namespace leveret::exchange
