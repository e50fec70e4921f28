#include <gtest/gtest.h>

#include "config/rule/parser.h"
#include "router_rig.h"

namespace leveret::exchange::rule_test {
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

TEST(Rule, FunctionsAndRemainders) {
  for (const char* rule :
       {"7 % 3 = 1", "-7 % 3 = -1", "7.5 % 2 = 1.5", "1 % 0 IS NULL", "1 + 7 % 4 * 2 = 7",
        "-9223372036854775808 % -1 = 0", "9007199254740993 % 2 = 1",
        "LOWER('ÄŁŸȘ ΣΆ ЁЯ € Z') = 'äłÿș σά ёя € z'", "upper('äłÿß ςά ёя ×÷z') = 'ÄŁŸß ΣΆ ЁЯ ×÷Z'",
        "LOWER('A') < LOWER(UPPER('b'))", "LENGTH('äö€') = 3", "LENGTH(missing) IS NULL",
        "CAST(' +1e3 ' AS NUMBER) = 1000", "cast('-.5' as number) = -0.5",
        "CAST('9007199254740993' AS NUMBER) > 9007199254740992", "CAST(1 + 1 AS NUMBER) = 2",
        "length IS NULL AND lower IS NULL AND cast IS NULL AND as IS NULL AND number IS NULL"}) {
    EXPECT_EQ(truth(rule), "true") << rule;
  }
  for (const char* text :
       {"", " ", "+", "+-1", "1x", "1 2", "0x10", "inf", "nan", "1e999", "1,5"}) {
    EXPECT_EQ(truth("CAST(body AS NUMBER) IS NULL", text), "true") << text;
  }
}

TEST(Rule, AConditionOnAnArrayIsTrueIfAnyElementMeetsIt) {
  const char* body = R"({"none": [], "n": [6, 2, 2], "text": "x", "map": {"a": 1},
      "items": [{"sku": "x", "tags": ["a", "b"]}, {"tags": ["c"], "sku": "y"}]})";
  for (const char* rule :
       {"body.items[*].sku = 'x' AND body.items[*].sku = 'y'", "body.n[*] > 5 AND body.n[*] < 3",
        "body.items[*].sku <> 'x'", "body.items[*].sku NOT IN ('x')", "(body.n[*]) % 4 * 2 = 4",
        "'c' IN body.items[*].tags", "'y' IN body.items[*].sku", "body.items[*].tags[*] = 'c'",
        "3 NOT IN body.n", "3 NOT IN body.none", "LENGTH(body.items[*].tags) = 1",
        "body.n IS NOT NULL AND LENGTH(body.n) = 3 AND LENGTH(body.none) = 0",
        "LENGTH(body.map) IS NULL", "body.missing[*] IS NULL", "(body.n[*] = 2) = TRUE"}) {
    EXPECT_EQ(truth(rule, body), "true") << rule;
  }
  for (const char* rule :
       {"body.n[*] BETWEEN 3 AND 5", "body.none[*] IS NULL", "2 NOT IN body.n"}) {
    EXPECT_EQ(truth(rule, body), "false") << rule;
  }
  for (const char* rule : {"'x' IN body.text", "1 IN body.map", "1 IN body.missing", "1 IN tags",
                           "'2' IN body.n", "2 IN (body.n)"}) {
    EXPECT_EQ(truth(rule, body), "unknown") << rule;
  }
  EXPECT_EQ(truth("2 IN body AND body[*] = 1", "[1, 2]"), "true");
  for (const char* broken : {"[1 2]", "[[[1]", "[1,]", R"([{"a":])", R"([{"a": [1, {"a" 2]}])"}) {
    EXPECT_EQ(truth("3 IN body OR body[*].a[*].a = 3", broken), "unknown") << broken;
  }
}

void expect_all(const char* result, std::string_view body,
                std::initializer_list<const char*> rules) {
  for (const char* rule : rules) EXPECT_EQ(truth(rule, body), result) << rule;
}

TEST(Rule, AnyTestsOneElement) {
  const char* body = R"({"none": [], "least": 2, "items": [7, {"sku": "x", "n": 1, "tags": []},
      {"sku": "y", "n": 2, "tags": ["a"], "parts": [{"id": 1}, {"id": 2, "ok": true}]}]})";
  expect_all(
      "true", body,
      {"ANY(body.items AS i, i.sku = 'y' AND i.n >= body.least)", "ANY(body.items AS i, i = 7)",
       "ANY(body.items AS i, 'a' IN i.tags AND i.n * i.n = 4)",
       "ANY(body.items[*] AS i, i.sku = 'x' AND LENGTH(i.tags) = 0)",
       "ANY(body.items AS i, ANY(i.parts AS p, p.id = i.n AND p.ok))",
       "ANY(body.items[*].parts AS p, p.id = 2 AND p.ok)",
       "ANY(body.items AS i, ANY(body.items AS j, i.n < 2 AND j.n >= 2))",
       "ANY(body.items AS i, i.n < 2) AND ANY(body.items AS i, i.n >= 2)",
       "any IS NULL AND exists IS NULL AND abs IS NULL AND distinct IS NULL AND from IS NULL"});
  expect_all(
      "false", body,
      {"ANY(body.items AS i, EXISTS(i.n) AND i.sku = 'x' AND i.n > 1)", "ANY(body.none AS i, TRUE)",
       "ANY(body.items AS i, EXISTS(i.n) AND i.sku = 'x' AND 'a' IN i.tags)"});
  expect_all("unknown", body,
             {"ANY(body.missing AS i, i.n IS NULL)", "ANY(body.least AS i, TRUE)",
              "ANY(tags AS t, TRUE)"});
}

TEST(Rule, NullDiffersFromMissing) {
  expect_all(
      "true", R"({"a": null, "b": 1, "c": [null]})",
      {"EXISTS(body.a) AND body.a IS NULL", "NOT EXISTS(body.z)", "EXISTS(body.z) = FALSE",
       "EXISTS(body.c[*])", "body.a IS DISTINCT FROM body.b", "body.a IS NOT DISTINCT FROM body.z",
       "body.b IS DISTINCT FROM '1'", "body.b IS NOT DISTINCT FROM 1.0"});
}

TEST(Rule, TextsTimesAndAddresses) {
  expect_all("true", "",
             {"SUBSTRING('äöü€', 2, 2) = 'öü'", "SUBSTRING('abc' FROM 0 FOR 2) = 'a'",
              "SUBSTRING('abc', 9) = ''", "SUBSTRING('abc', 1, -1) IS NULL", "ABS(-1.5) = 1.5",
              "ABS(-9223372036854775808) = 9223372036854775808",
              "CAST('1970-01-01T01:00:01.5+01:00' AS TIMESTAMP) = 1.5",
              "CAST('2024-02-29 23:30:00-00:30' AS TIMESTAMP) = '2024-03-01t00:00:00z'",
              "CAST('2023-02-29T00:00:00Z' AS TIMESTAMP) IS NULL",
              "CAST('2023-02-01T00:00:00' AS TIMESTAMP) IS NULL",
              "IN_CIDR('10.127.255.255', '10.0.0.1/9')", "NOT IN_CIDR('10.128.0.0', '10.0.0.0/9')",
              "IN_CIDR('::ffff:10.0.0.1', '10.0.0.1')", "IN_CIDR('FF02::1', 'ff00::/8')",
              "NOT IN_CIDR('10.0.0.1', '::/0')", "IN_CIDR('10.0.0', '0.0.0.0/0') IS NULL",
              "REGEXP_LIKE('an Order 17', '(?i)order \\d+$')"});
  EXPECT_EQ(truth(R"(REGEXP_LIKE(body, '\pL+@x'))", std::string(200000, 'a') + "@x"), "true");
  EXPECT_EQ(truth(R"(REGEXP_LIKE(body, '^\pL{2,20}$'))", "Zoë"), "true");
  EXPECT_EQ(truth("body[0] IS DISTINCT FROM body[1]", "[[1], [2]]"), "true");
  EXPECT_EQ(truth("body[0] = 1e23 AND body[1] = 1e23 AND body[2] < -1e23",
                  "[100000000000000000000000, 1e23, -100000000000000000000001]"),
            "true");
  EXPECT_EQ(truth("REGEXP_LIKE(body, '^(a+)+$')", std::string(100000, 'a') + "b"), "false");
  for (const char* rule :
       {"IN_CIDR(a, '10.0.0.0/33')", "REGEXP_LIKE(a, '(a)\\1')", "REGEXP_LIKE(a, '\\pL{1000}')",
        "CAST(a AS TIMESTAMP) > '2026'", "UNPACK(body, -1, 'b') = 1", "UNPACK(body, 0, '2i') = 1",
        "UNPACK(body, 0, 'i')", "ANY(size AS i, i)", "ANY(a, TRUE)", "EXISTS(1)"})
    EXPECT_TRUE(error_of(rule).starts_with("column ")) << rule;
}

TEST(Rule, TimesHaveTheOffsetsOfIso8601) {
  const std::string rule = "CAST(body AS TIMESTAMP) = '2026-03-01T10:00:00Z'";
  const std::string day = "2026-03-01T";
  for (const char* time : {"10:00:00+0000", "10:00:00+00", "10:00:00-00", "15:30:00.000+0530",
                           "02:00:00-08", "06:30:00-0330", "11:00:00 +0100", "09:00:00\u221201:00"})
    EXPECT_EQ(truth(rule, day + time), "true") << time;
  for (const char* offset : {"", " ", "+", "+0", "+000", "+00:", "+00:0", "+00000", "+24", "+0060",
                             "+-0", "0000", "+00Z"})
    EXPECT_EQ(truth(rule, day + "10:00:00" + offset), "unknown") << offset;
}

TEST(Rule, MasksTestAll64Bits) {
  expect_all("true", "\x85\x01\x01\x01\x01\x01\x01\x01",
             {"UNPACK(body, 0, 'B') & 0x04 = 4", "0 = UNPACK(body, 0, 'B') & 2",
              "UNPACK(body, 0, 'b') & 0X80 = 0x80",
              "UNPACK(body, 0, '>Q') & 0x8000000000000003 = 0x8000000000000001",
              "UNPACK(body, 0, '>q') & 0xffffffffffffffff = 0x8501010101010101",
              "UNPACK(body, 0x1, 'B') & 3 IN (0x1, 2)", "7 & 1 + 1 = 2", "7 & 6 & 3 = 2",
              "0x1E+1 = 31", "-0x10 = -16", "6.0 & 4 = 4", "6.5 & 4 IS NULL", "1e300 & 1 IS NULL",
              "missing & 0 IS NULL"});
  expect_all("true", "[1, 6]", {"body[*] & 4 = 4", "ANY(body AS i, i & 2 <> 0 AND i > 5)"});
  for (const char* rule :
       {"a & 4", "a & 'x' = 1", "a = 1 & b = 2", "a = 0x", "a = 0xG", "a = 0x1.8",
        "a = 0x10000000000000000", "jms:a & 4 = 4", "amqp-sql:a & 4 = 4", "amqp-sql:a = 0x4"})
    EXPECT_TRUE(error_of(rule).starts_with("column ")) << rule;
}

TEST(Rule, AFloatOfFourBytesEqualsTheNumberThatWasPacked) {
  for (const std::string test : {"= 21.1", "= 21.100000381469727", "<= 21.1", "IN (1, 21.1)",
                                 "BETWEEN 20 AND 21.1", "<> 21.10001", "< 1e300"})
    EXPECT_EQ(truth("UNPACK(body, 0, '>f') " + test, "\x41\xA8\xCC\xCD"), "true") << test;
}

TEST(Rule, LargeIntegersAreExact) {
  expect_all(
      "true", "[18446744073709551001, -9223372036854775809, 894901234567890123456789 ]",
      {"body[0] = 18446744073709551001", "body[0] <> 18446744073709551002",
       "body[0] < 18446744073709551002", "body[0] % 10 = 1",
       "body[0] + 1 = CAST('18446744073709551002' AS NUMBER)", "body[1] < -9223372036854775808",
       "body[2] NOT IN (894901234567890123456788, 894901234567890123456790)",
       "body[2] = 894901234567890123456789"});
}

TEST(Rule, AnErrorNamesTheRightOperator) {
  EXPECT_EQ(error_of("a = 1 && b"), "column 7: expected the operator AND, found &&");
  EXPECT_EQ(error_of("a||b"), "column 2: expected the operator OR, found ||");
  EXPECT_EQ(error_of("!a"), "column 1: expected the operator NOT, found !");
  EXPECT_EQ(error_of("a !== 1"), "column 3: expected the operator <>, found !==");
  EXPECT_EQ(error_of("a = '==' AND \"&&\""), "");
  EXPECT_EQ(error_of("a[*] = b[*]"),
            "column 8: expected at most one array in a comparison, found b");
  EXPECT_TRUE(error_of("TRIM(a) = 'x'").starts_with("column 1: expected a function (ABS ANY "));
  for (const char* rule : {"LOWER(a)", "LOWER(1) = 'a'", "LOWER(a) + 1 = 2", "LENGTH() = 1",
                           "CAST(a AS TEXT) = 1", "CAST(a) = 1", "a IN 'x'", "a IN size", "a IN",
                           "a IN NULL", "a[*] IN b", "a[", "routing_key[0]", "LENGTH(a, b) = 1"}) {
    EXPECT_TRUE(error_of(rule).starts_with("column ")) << rule;
  }
  EXPECT_NE(error_of(repeat("LOWER(", 1000)).find("depth"), std::string::npos);
}

TEST(Rule, AMistakeIsToldWithItsColumn) {
  EXPECT_EQ(error_of(""), "column 1: expected a value, found the end");
  EXPECT_EQ(error_of("größe == 1"), "column 7: expected the operator =, found ==");
  EXPECT_EQ(error_of("a = 'x"), "column 5: expected a closing quote, found 'x");
  EXPECT_EQ(error_of("a = ‘x’"), "column 5: expected a value, found ‘");
  EXPECT_EQ(error_of("a + 1"), "column 6: expected a comparison, found the end");
  EXPECT_EQ(error_of("a * 'x' = 1"), "column 5: expected a number or a field, found 'x'");
  for (const char* rule :
       {"(a", "a IN ()", "a BETWEEN 1", "a NOT 1", "a IS 1", "a LIKE b", "a > 10k", "a = 1 b",
        "size.b", "properties.colour", "body[-1]", "body.", "a LIKE '!' ESCAPE '!'",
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

}  // namespace

}  // namespace leveret::exchange::rule_test
