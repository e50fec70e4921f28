#include "exchange/content/rule_advice.h"

#include <gtest/gtest.h>
#include <string>
#include <utility>
#include <vector>

#include "config/rule/warnings.h"
#include "router_rig.h"

namespace leveret::exchange::rule_advice_test {
namespace {

TEST(RuleWarnings, GiveTheCorrection) {
  const std::vector<std::pair<std::string, std::string>> cases{
      {"x-tenant = 'a'", R"(x-tenant is read as a subtraction; write "x-tenant" for the header)"},
      {"a AND x-b3-1 IS NULL", R"(write "x-b3-1")"},
      {"retry-count > 3 OR retry-count < 0", R"(write "retry-count")"},
      {"sha-256 NOT IN ('a')", R"(write "sha-256")"},
      {"x-death[0].count > 1", R"(write "x-death")"},
      {"body.order-id = 7", R"(write "order-id" for the field)"},
      {R"(region = "eu")",
       R"("eu" in double quotes is the name of a header; write 'eu' for text, or eu)"},
      {R"("x-region" <> "it's")", R"(write 'it''s' for text, or ("it's") if)"},
      {R"("eu" = body.region)", "write 'eu'"},
      {R"(LOWER(region) IN ('us', "eu-west"))", "write 'eu-west'"},
      {R"("vip" IN body.tags)", "write 'vip'"},
      {R"(day BETWEEN '2024' AND "2024-12")", "write '2024-12'"},
  };
  for (const auto& [rule, part] : cases) {
    const std::vector<std::string> found = config::rule::warnings(rule);
    ASSERT_EQ(found.size(), 1u) << rule;
    EXPECT_NE(found[0].find(part), std::string::npos) << found[0];
  }
  EXPECT_EQ(config::rule::warnings(R"(a IN ("b", "c", "d", "e", "f", "g", "h"))").size(), 5u);
}

TEST(RuleWarnings, LeaveOrdinaryRulesAlone) {
  for (const char* rule :
       {R"("x-tenant" = 'a')", R"(7 = "order-id")", R"(region = "x-region")", R"(a = ("b c"))",
        R"(a > "credit-limit")", R"(a = body."b c")", R"(a = "b c".d)", R"("a" AND "b" > 1)",
        R"('a' IN ("b", "c"))", R"(a = "b-c" + 1)", "a - b > 0", "n-1 > 0", "a = 'x-y'",
        "body.a-body.b > 0", "m.a-m.b > 0", "a-LENGTH(b) > 0", "a AND-b < 1e-3", "x-y ="}) {
    EXPECT_EQ(config::rule::warnings(rule), std::vector<std::string>()) << rule;
  }
}

std::string advice_for(const std::string& rule) {
  const std::string headers =
      protocol::FieldTableBuilder().string("text", "12").int32("n", 12).int32("a.b", 1).take();
  const std::vector<Binding> bindings{{.source = "r"}, RouterRig::binding(0, rule)};
  std::string all;
  for (const RuleAdvice& advice :
       advise_on_rules(RouterRig().spec, bindings,
                       {.headers = protocol::FieldTable(headers),
                       .body = R"({"ids": ["1", "2"], "paid": true, "sent": "true"})"})) {
    EXPECT_EQ(advice.binding, &bindings[1]);
    all += advice.text + "\n";
  }
  return all;
}

TEST(RuleAdvice, SaysWhereTextMetABoolean) {
  for (const char* rule : {"body.paid = 'true'", "'false' <> body.paid", "body.paid IN ('True')"})
    EXPECT_NE(advice_for(rule).find("body.paid is a boolean"), std::string::npos) << rule;
  for (const char* rule : {"body.sent = TRUE", "body.sent", "NOT body.sent"})
    EXPECT_NE(advice_for(rule).find("such as 'true'"), std::string::npos) << rule;
  EXPECT_EQ(advice_for("body.paid AND body.paid = TRUE AND body.sent = 'true'"), "");
}

TEST(RuleAdvice, SaysWhereTextMetANumber) {
  const std::string problem = "the rule compared text with a number, which never matches; ";
  for (const char* rule : {"text > 5", "text IN (1, 2)", "text * 2 = 4", "text BETWEEN 1 AND n"}) {
    EXPECT_EQ(advice_for(rule),
              problem + "text is text in this message, so write CAST(text AS NUMBER)\n");
  }
  EXPECT_NE(advice_for("n = '12'").find("n is a number in this message"), std::string::npos);
  EXPECT_NE(advice_for("1 IN body.ids").find("CAST(body.ids[*] AS NUMBER)"), std::string::npos);
  EXPECT_NE(advice_for("a.b = 1").find(R"(write "a.b")"), std::string::npos);
  EXPECT_EQ(advice_for("CAST(text AS NUMBER) = n AND missing = 1 AND text = '12'"), "");
}

}  // namespace
}  // namespace leveret::exchange::rule_advice_test
