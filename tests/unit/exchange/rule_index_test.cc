// What the index of a router finds, and how much work it counts.
#include <algorithm>
#include <array>
#include <gtest/gtest.h>
#include <numeric>
#include <random>
#include <rapidcheck/gtest.h>
#include <set>
#include <string>
#include <vector>

#include "config/rule/parser.h"
#include "exchange/content/content_matcher.h"
#include "exchange/match_context.h"
#include "naive_rule.h"
#include "router_rig.h"

namespace leveret::exchange::rule_index_test {
namespace {

using config::Conflict;
using Numbers = std::set<std::uint32_t>;

// Rule i leads to queue i, and is the i-th oldest.
struct NumberedRules {
  static BoundKey key(std::uint32_t i, const std::string& rule, int priority = 0) {
    const SharedString arguments(RouterRig::binding(0, rule, priority).arguments);
    return {{}, arguments, Destination::queue({i, 1, 0}), {}, i + 1, i + 1};
  }
  void set_conflict(Conflict conflict) {
    ExchangeSpec spec;
    spec.router.conflict = conflict;
    matcher.configure(spec);
  }
  Numbers match(const RouteRequest& request) {
    context.begin(&queues);
    matcher.match(request, context);
    Numbers numbers;
    for (const QueueId& queue : queues) numbers.insert(queue.index);
    EXPECT_EQ(numbers.size(), context.recipients.size());
    return numbers;
  }
  std::uint64_t work() { return context.fields.budget().spent(); }

  ContentMatcher matcher{ExchangeSpec()};
  MatchContext context;
  std::vector<QueueId> queues;
};

std::string filled(std::string_view form, std::uint32_t number) {
  std::string text;
  for (const char c : form) text += c == '#' ? std::to_string(number) : std::string(1, c);
  return text;
}

std::mt19937 draw_random() {
  return std::mt19937(
      *rc::gen::noShrink(rc::gen::resize(100, rc::gen::arbitrary<std::uint32_t>())));
}

std::string one_of(std::mt19937& random, std::initializer_list<const char*> texts) {
  return texts.begin()[random() % texts.size()];
}

std::string one_of(std::mt19937& random, std::initializer_list<const char*> forms,
                   const std::string& field) {
  std::string text = one_of(random, forms);
  return text.replace(text.find('#'), 1, field);
}

std::string draw_number(std::mt19937& random) {
  return one_of(random,
                {"0", "-0.0", "1", "1.5", "2", "3", "9007199254740991", "9007199254740992.0",
                 "9007199254740993", "18446744073709551001", "18446744073709551002"});
}

// The index covers these terms, and they are few enough that rules share them.
std::string draw_indexed_term(std::mt19937& random) {
  const std::string field = filled(
      one_of(random, {"body.f#", "body.o.f#", "body.f0", "body.f1", "body.a[*]"}), random() % 10);
  const std::string op = one_of(random, {" < ", " <= ", " > ", " >= ", " = "});
  switch (random() % 17) {
    case 9:
      return field + one_of(random, {" IS NULL", " IS NOT DISTINCT FROM 1", " NOT BETWEEN 1 AND 2",
                                     " IN (0, 1, 2, 3, 4, 5, 6, 7, 'x')",
                                     " IN (1.0, 2, 4, 5, 6, 7, 8, 'xyx', 18446744073709551001)"});
    case 10:
      return one_of(random, {"EXISTS(", "NOT EXISTS(", "FALSE = EXISTS("}) + field + ")";
    case 11:
      return one_of(random, {"body", "LOWER(body)", "body.a[*]"}) +
             filled(one_of(random, {" LIKE '%f#\":1%'", " LIKE '%#,%'", " LIKE '%y%'",
                                    " LIKE '{%#_:2%x%'"}),
                    random() % 10);
    case 12:
      return "ANY(body.a AS i, " + one_of(random, {"i", "ABS(i)", "i[*]"}) + op + "1" +
             one_of(random, {" AND ", " OR "}) +
             one_of(random, {"i < 3", "i IS NULL", "body.f0 > 1", "i = body.f1",
                             "ANY(body.a AS j, j > 1)"}) +
             ")";
    case 13:
      return "SUBSTRING(" + field + ", 2, 1)" + op + "'y'";
    case 14:
      return one_of(random, {"ABS(#)", "UNPACK(#, 0, 'B') - 119", "CAST(# AS TIMESTAMP)"}, field) +
             op + draw_number(random);
    case 15:
      return one_of(
          random, {"IN_CIDR(#, '10.0.0.0/8')", "IN_CIDR(#, '10.0.0.0/31')", "REGEXP_LIKE(#, 'y$')"},
          field);
    case 0:
      return field + " LIKE " + one_of(random, {"'x%'", "'%y'", "'%xy'", "'x%x'", "'x_'", "'x'"});
    case 1:
      return "LOWER(" + field + ")" + op + one_of(random, {"''", "'x'", "LOWER('XY')"});
    case 2:
      return field + " BETWEEN 1 AND " + one_of(random, {"1.5", "1 + 1", "'y'"});
    case 3:
      return field + " IS NOT NULL";
    case 4:
      return field + one_of(random, {" * 1", " * 1.0", " + body.f2"}) + op + draw_number(random);
    default:
      return field + op + draw_number(random);
  }
}

// Names may repeat or have escapes, and a few values are not valid JSON.
std::string draw_body(std::mt19937& random) {
  const auto value = [&] {
    if (random() % 60 == 0) return one_of(random, {"1 2", "tru", R"("\q")", R"("a": 1)"});
    if (random() % 3 != 0) return draw_number(random);
    return one_of(random, {R"("")", R"("x")", R"("xy")", R"("X")", R"("xyx")", "null", "[1]",
                           R"("10.0.0.2")", R"("1970-01-01T00:00:02Z")"});
  };
  const auto members = [&] {
    std::string text;
    for (int i = 0; i < 10; ++i)
      text +=
          filled(random() % 40 == 0 ? R"("\u0066#":)" : R"("f#":)", random() % 10) + value() + ",";
    return text;
  };
  return "{" + members() + R"("o":{)" + members() + R"("z":0},"a":[)" + value() + "," + value() +
         "," + value() + "]}";
}

// Several conditions on one element, which may be nested.
std::string draw_any_term(std::mt19937& random) {
  std::string text =
      one_of(random, {"ANY(body.a AS i, ", "ANY(body.a AS i, ", "ANY(body.a[*].a AS i, "});
  for (std::size_t left = 2 + random() % 2; left > 0; --left) {
    text += one_of(
        random,
        {"# = 1", "# = 'xy'", "# > 1", "# <= 2", "# & 1 = 1", "# < 'xy'", "# >= 'x'", "# LIKE 'x%'",
         "# LIKE '%y'", "# LIKE '%x%'", "UPPER(#) = 'X'", "# IS NULL", "# IS NOT NULL",
         "NOT EXISTS(#)", "# IN (1, 3, 4, 5, 6, 7, 8, 9, 'x')",
         "ANY(i.a AS j, j.k > 1 AND j.v < 3 AND # > 0)", "ANY(body.a AS j, j.k = 1 AND # > 1)"},
        one_of(random, {"i.k", "i.k", "i.v", "i.v", "i", "i.a[*].k", "body.k"}));
    if (left > 1) text += random() % 5 == 0 ? " OR " : " AND ";
  }
  return text + ")";
}

std::string draw_nested_object(std::mt19937& random, int depth) {
  const auto value = [&] {
    if (random() % 150 == 0) return one_of(random, {"tru", "1 2"});
    return one_of(random, {"1", "1.0", "2", "3", R"("x")", R"("xy")", "null", "[]"});
  };
  std::string text = "{";
  for (const char* name : {R"("k":)", R"("v":)"}) {
    if (random() % 6 != 0) text += name + value() + ",";
  }
  if (depth == 0 || random() % 8 == 0) return text + R"("z":0})";
  text += R"("a":[)";
  for (std::size_t left = random() % 5; left > 0; --left) {
    text += random() % 6 == 0 ? value() : draw_nested_object(random, depth - 1);
    if (left > 1) text += ",";
  }
  return text + "]}";
}

using Draw = std::string (*)(std::mt19937&);

void compare_with_plain_evaluation(Draw draw_term, Draw draw_json) {
  std::mt19937 random = draw_random();
  NumberedRules rules;
  std::vector<BoundKey> keys;
  std::vector<config::rule::Expression> parsed;
  Numbers present;
  const auto priority_of = [](std::uint32_t i) { return static_cast<int>(i % 3); };
  for (std::uint32_t i = 0; i < 80; ++i) {
    std::string text = draw_term(random);
    while (random() % 2 == 0) text += (random() % 5 == 0 ? " OR " : " AND ") + draw_term(random);
    std::string error;
    parsed.push_back(config::rule::parse(text, &error).value());
    rules.matcher.add(keys.emplace_back(NumberedRules::key(i, text, priority_of(i))));
    present.insert(i);
    if (const auto old = random() % 160; present.erase(old) > 0) rules.matcher.remove(keys[old]);
  }
  MessageFields fields;
  for (int round = 0; round < 8; ++round) {
    const std::string body = draw_json(random);
    RC_LOG() << body << "\n";
    const RouteRequest request{.body = body};
    fields.forget();
    fields.show(request, UINT64_MAX);
    Numbers expected = present;
    std::erase_if(expected, [&](std::uint32_t i) { return !holds(parsed[i], fields); });
    rules.set_conflict(Conflict::kAll);
    RC_ASSERT(rules.match(request) == expected);
    if (expected.empty()) continue;
    rules.set_conflict(Conflict::kFirst);
    RC_ASSERT(rules.match(request) == Numbers{std::ranges::max(expected, {}, priority_of)});
    rules.set_conflict(Conflict::kLast);
    RC_ASSERT(rules.match(request) == Numbers{*expected.rbegin()});
  }
  for (const std::uint32_t i : present) rules.matcher.remove(keys[i]);
  RC_ASSERT(rules.match({}).empty());
  RC_ASSERT(rules.work() == 0U);
}

RC_GTEST_PROP(RuleIndex, FindsWhatPlainEvaluationFinds, ()) {
  compare_with_plain_evaluation(draw_indexed_term, draw_body);
}

RC_GTEST_PROP(RuleIndex, FindsWhatPlainEvaluationFindsInOneElement, ()) {
  compare_with_plain_evaluation(draw_any_term,
                                [](std::mt19937& random) { return draw_nested_object(random, 2); });
}

RC_GTEST_PROP(RuleIndex, TheOrderOfTermsDoesNotChangeTheCountedWork, ()) {
  std::mt19937 random = draw_random();
  std::array<NumberedRules, 2> routers;
  for (std::uint32_t i = 0; i < 15; ++i) {
    std::vector<std::string> terms(2 + random() % 3);
    for (std::string& term : terms)
      term = random() % 2 == 0 ? draw_indexed_term(random) : draw_rule(random, 1).text;
    const char* junction = random() % 4 == 0 ? " OR " : " AND ";
    for (NumberedRules& router : routers) {
      std::shuffle(terms.begin(), terms.end(), random);
      std::string text;
      for (const std::string& term : terms) text.append(text.empty() ? "" : junction).append(term);
      router.matcher.add(NumberedRules::key(i, text));
    }
  }
  for (int round = 0; round < 6; ++round) {
    NaiveMessage message = draw_message(random);
    if (round % 2 == 0) message.body = draw_body(random);
    const RouteRequest request{.headers = protocol::FieldTable(message.headers),
                               .body = message.body};
    for (NumberedRules& router : routers) router.set_conflict(static_cast<Conflict>(round % 3));
    RC_ASSERT(routers[0].match(request) == routers[1].match(request));
    RC_ASSERT(routers[0].work() == routers[1].work());
  }
}

// In a term, # is the rule's number and $ is a field, for which the message has `value`.
struct ShapeTerm {
  const char* form;
  const char* value;
};

// Only rule 1007 meets one of these.
constexpr auto kOwnTerms = std::to_array<ShapeTerm>(
    {{"$ = #", "1007"},
     {"$ IN (#, -#, #.5)", "1007"},
     {"($ = # OR $ IS NULL)", "1007"},
     {"($ = # OR NOT EXISTS($))", "1007"},
     {"$ BETWEEN # AND #.5", "1007"},
     {"$ LIKE '#/%'", R"("1007/a")"},
     {"$ LIKE '%@#'", R"("a@1007")"},
     {"LOWER($) LIKE '%word# %'", R"("a Word1007 b")"},
     {"$ LIKE 'a/%/#/%'", R"("a/b/1007/c")"},
     {"IN_CIDR($, '2001:#::/32')", R"("2001:1007::1")"},
     {"UNPACK($, 1, '4s') = '#'", R"("x1007y")"},
     {"$ = 1844674407370954#", "18446744073709541007"},
     {"$.k# > 0", R"({"k1007": 1})"},
     {"CAST($ AS TIMESTAMP) BETWEEN '#-01-01T00:00:00Z' AND '#-02-01T00:00:00Z'",
      R"("1007-01-09T00:00:00Z")"},
     {"ANY($ AS i, i.k = 'a' AND i.v = #)", R"([{"k": "a", "v": 1007}])"},
     {"ANY($ AS i, i >= # AND i < #.5)", "[1, 1007, 9999]"}});
// All rules meet these.
constexpr auto kCommonTerms = std::to_array<ShapeTerm>(
    {{"$ = 1", "1"},
     {"$ IN (1, 2, 3, 4, 5, 6, 7, 8, 9)", "1"},
     {"$ IN (1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16, 17, 18, 19, 20, 21, #)", "1"},
     {"$ < #", "1"},
     {"$ <> #", "1"},
     {"$ BETWEEN 1000# AND 10009999", "10009000"},
     {"$ BETWEEN '#-01' AND '9999'", R"("9000")"},
     {"$ LIKE 'a%'", R"("ab")"},
     {"$ LIKE '%b%'", R"("ab")"},
     {"($ = # OR $ IS NULL)", "null"},
     {"$.k# IS NULL", "{}"},
     {"$ * # > 0", "1"},
     {"$ NOT BETWEEN # AND #.5", "1"},
     {"IN_CIDR($, '::/0')", R"("::1")"}});

RC_GTEST_PROP(RuleIndex, TheWorkForOneMatchDoesNotGrowWithTheRules, ()) {
  std::mt19937 random = draw_random();
  std::string names = "abcde";
  std::shuffle(names.begin(), names.end(), random);
  std::string form;
  std::string body = "{";
  for (const char name : names.substr(random() % names.size())) {
    const ShapeTerm term = form.empty() ? kOwnTerms[random() % kOwnTerms.size()]
                                        : kCommonTerms[random() % kCommonTerms.size()];
    if (!form.empty()) form += " AND ";
    for (const char c : std::string_view(term.form))
      form += (c == '$' ? std::string("body.") + name : std::string(1, c));
    body.append("\"").append(1, name).append("\":").append(term.value).append(",");
  }
  body.back() = '}';
  RC_LOG() << form << "\n";
  NumberedRules rules;
  std::uint32_t next = 1000;
  const auto work_with = [&](std::uint32_t count) {
    for (; next < 1000 + count; ++next)
      rules.matcher.add(NumberedRules::key(next, filled(form, next)));
    RC_ASSERT(rules.match({.body = body}) == Numbers{1007});
    return rules.work();
  };
  const std::uint64_t few = work_with(50);
  RC_ASSERT(work_with(250) <= 2 * few);
}

// No single list tells these rules apart. With a step below the length, the lists overlap.
RC_GTEST_PROP(RuleIndex, RulesThatCombineTheSameListsAreFoundWithoutEvaluation, ()) {
  std::mt19937 random = draw_random();
  const std::size_t length = 9 + random() % 4;
  const std::size_t step = random() % 2 == 0 ? length : 1 + random() % length;
  const auto key = [&](std::uint32_t n) {
    std::string rule = "TRUE";
    for (const std::uint32_t place : {1U, 8U}) {
      rule += filled(" AND body.f# IN (", place);
      for (std::size_t i = 0; i < length; ++i)
        rule += filled("'#',", n / place % 8 * step + (i + n) % length);
      rule.back() = ')';
    }
    return NumberedRules::key(n, rule);
  };
  NumberedRules rules;
  std::array<bool, 64> is_bound{};
  for (int round = 0; round < 150; ++round) {
    const auto changed = static_cast<std::uint32_t>(random() % is_bound.size());
    is_bound[changed] = !is_bound[changed];
    is_bound[changed] ? rules.matcher.add(key(changed)) : rules.matcher.remove(key(changed));
    const std::size_t a = random() % (9 * step);
    const std::size_t b = random() % (9 * step);
    Numbers expected;
    for (std::uint32_t n = 0; n < is_bound.size(); ++n) {
      if (is_bound[n] && a - n % 8 * step < length && b - n / 8 * step < length)
        expected.insert(expected.end(), n);
    }
    RC_ASSERT(rules.match({.body = filled(R"({"f1":"#",)", a) + filled(R"("f8":"#"})", b)}) ==
              expected);
    if (step == length) RC_ASSERT(rules.work() < 400U);
  }
}

// Binds the rules 0 to 299 in ascending, descending and random order, and calls check() for each.
template <typename Check>
void in_each_order(const char* form, const Check& check) {
  SCOPED_TRACE(form);
  std::vector<std::uint32_t> order(300);
  std::iota(order.begin(), order.end(), 0);
  for (int round = 0; round < 3; ++round) {
    if (round == 1) std::ranges::reverse(order);
    if (round == 2) std::shuffle(order.begin(), order.end(), std::mt19937(1));
    NumberedRules rules;
    for (const std::uint32_t i : order) rules.matcher.add(NumberedRules::key(i, filled(form, i)));
    check(rules);
  }
}

TEST(RuleIndex, LeavesOutRulesThatCannotMatch) {
  protocol::FieldTableBuilder table;
  table.string("region", "eu").int32("n", 299).string("s", "299").int32("h299", 1);
  const std::string headers = table.table("meta", std::string(table.bytes())).take();
  const RouteRequest request{.routing_key = "299.Created.299",
                             .headers = protocol::FieldTable(headers),
                             .body = R"({"a": [299, 900, 299], "p": {"S299": {"bid": 1}}})"};
  for (const char* form : {"meta.n = #",
                           "# IN body.a",
                           "body.a[*] IN (#, -1) AND 900 IN body.a",
                           "region = 'eu' AND n = #",
                           "n IN (#, -1)",
                           "n = # OR m = #",
                           "region = 'eu' AND n BETWEEN # AND #.5",
                           "size >= 0 AND # <= n AND n < #.5",
                           "routing_key LIKE '#.%'",
                           "routing_key LIKE '%.#'",
                           "h299 > 0 AND size > 0 AND n <= #",
                           "region LIKE 'e%' AND n <= #",
                           "CAST(s AS NUMBER) <= #",
                           "LOWER(routing_key) = '#.created.#'",
                           "n * h299 < # + 1",
                           "body.a[*] <= #",
                           "body.p.S#.bid < 2",
                           "meta.h# > 0",
                           "h# IS NOT NULL",
                           "region <> 'us' AND n <= #"}) {
    in_each_order(form, [&](NumberedRules& rules) {
      EXPECT_EQ(rules.match(request), Numbers{299});
      EXPECT_LE(rules.context.search.evaluations(), 6U);
      EXPECT_LT(rules.work(), 1000U);
    });
  }
}

TEST(RuleIndex, OtherElementsDoNotReachTheThresholdsOfAny) {
  const char* body = R"({"site": 1, "r": [{"kind": "pressure", "q": 0, "v": 1013, "w": -1},
      {"kind": "temp", "q": 9, "tags": ["a"], "v": 0.5, "w": -0.5},
      {"kind": "depth", "q": 0, "v": 700, "w": -700}]})";
  for (const std::string condition :
       {"r.kind = 'temp' AND r.v > #", "# <= r.v AND 'temp' = r.kind",
        "r.kind = 'temp' AND r.w < -#", "r.kind IN ('temp', 'dew') AND r.v BETWEEN # AND 2000",
        "r.kind = 'temp' AND r.v > # AND r.w < -#", "r.q > 5 AND r.v > #",
        "r.kind LIKE 'te%' AND r.v > #", "r.kind LIKE '%em%' AND r.v > #",
        "UPPER(r.kind) = 'TEMP' AND ABS(r.w) > #", "'a' IN r.tags AND r.v > #",
        "r.kind = 'temp' AND (r.v > # OR r.w < -#)"}) {
    for (const char* outer : {"", "body.site = 1 AND ANY(body.r AS r, r.kind = 'depth') AND "}) {
      in_each_order((outer + ("ANY(body.r AS r, " + condition + ")")).c_str(),
                    [&](NumberedRules& rules) {
                      EXPECT_EQ(rules.match({.body = body}), Numbers{0});
                      EXPECT_LE(rules.context.search.evaluations(), 12U);
                    });
    }
  }
}

TEST(RuleIndex, ARangeThatAllRulesShareExcludesThemTogether) {
  for (const char* form : {"body.a > 0 AND body.b < #", "body.a < # AND body.b > 0"}) {
    in_each_order(form, [](NumberedRules& rules) {
      EXPECT_EQ(rules.match({.body = R"({"a": 0, "b": 0})"}), Numbers());
      EXPECT_LE(rules.context.search.evaluations(), 6U);
    });
  }
}

TEST(RuleIndex, ACheapTermStillSavesACostlyCalculation) {
  std::string body = R"({"s": ")" + std::string(100'000, 'x') + R"(", "t": [0)";
  for (int i = 0; i < 1000; ++i) body += ",1";
  body += "]}";
  for (const char* form :
       {"size < 9 AND body.t[*] * # = 7", "size IS NULL AND LENGTH(body.s) + # = 7"}) {
    in_each_order(form, [&](NumberedRules& rules) {
      EXPECT_EQ(rules.match({.body = body}), Numbers());
      EXPECT_LT(rules.work(), 300 * 100U);
    });
  }
}

TEST(RuleIndex, OneWinnerIsFoundWithoutVisitingAllMatches) {
  for (const char* form :
       {"body[0] <= #", "size > 0 AND body[*] <= #", "size <> 0 AND body[0] <= #"}) {
    in_each_order(form, [](NumberedRules& rules) {
      for (const Conflict conflict : {Conflict::kFirst, Conflict::kLast}) {
        rules.set_conflict(conflict);
        EXPECT_EQ(rules.match({.body = "[100]"}),
                  Numbers{conflict == Conflict::kFirst ? 100U : 299U});
        EXPECT_LT(rules.work(), 1000U);
      }
    });
  }
}

}  // namespace
}  // namespace leveret::exchange::rule_index_test
