#include "config/model/policy.h"

#include <gtest/gtest.h>
#include <initializer_list>
#include <map>
#include <random>
#include <rapidcheck.h>
#include <string>
#include <utility>
#include <vector>

#include "protocol/field_table.h"

namespace leveret::config::policy_test {
namespace {

using protocol::FieldTable;
using protocol::FieldTableBuilder;

PolicyDefinition policy(const std::string& name, const std::string& pattern, ApplyTo to,
                        int priority, const std::string& definition) {
  PolicyDefinition result;
  result.vhost = "/";
  result.name = name;
  result.pattern = pattern;
  result.apply_to = to;
  result.priority = priority;
  result.definition = definition;
  return result;
}

std::string max_length(int n) {
  return FieldTableBuilder().int32("max-length", n).take();
}

// Strongest first.
std::string names_of(const AppliedPolicies& found) {
  std::string names;
  for (const auto& policy : found) names += (names.empty() ? "" : " ") + policy->name;
  return names.empty() ? "none" : names;
}

TEST(PolicyMatch, HighestPriorityWins) {
  const PolicySet set({policy("low", "q", ApplyTo::kAll, -1, max_length(1)),
                       policy("high", "q", ApplyTo::kAll, 7, max_length(2)),
                       policy("other", "z", ApplyTo::kAll, 9, max_length(3))},
                      {});
  EXPECT_EQ(names_of(set.match("/", PolicyTarget::kClassicQueue, "q1")), "high");
  EXPECT_EQ(names_of(set.match("/", PolicyTarget::kExchange, "q1")), "high");
  EXPECT_EQ(names_of(set.match("/", PolicyTarget::kClassicQueue, "x")), "none");
}

TEST(PolicyMatch, OfEqualPrioritiesTheNameThatSortsFirstWins) {
  const PolicyDefinition a = policy("a", "", ApplyTo::kAll, 1, max_length(1));
  const PolicyDefinition b = policy("b", "", ApplyTo::kAll, 1, max_length(2));
  EXPECT_EQ(names_of(PolicySet({a, b}, {}).match("/", PolicyTarget::kClassicQueue, "q")), "a");
  EXPECT_EQ(names_of(PolicySet({b, a}, {}).match("/", PolicyTarget::kClassicQueue, "q")), "a");
}

TEST(PolicyMatch, EmptyPatternMatchesEveryName) {
  const PolicySet set({policy("p", "", ApplyTo::kAll, 0, max_length(1))}, {});
  EXPECT_EQ(names_of(set.match("/", PolicyTarget::kClassicQueue, "q")), "p");
}

TEST(PolicyMatch, StaysInItsVhost) {
  const PolicySet set({policy("p", ".*", ApplyTo::kAll, 0, max_length(1))}, {});
  EXPECT_EQ(names_of(set.match("other", PolicyTarget::kClassicQueue, "q")), "none");
}

TEST(PolicyMatch, ApplyToChoosesTheKindOfObject) {
  using Row = std::pair<ApplyTo, std::string>;  // exchange, classic queue, quorum queue
  for (const auto& [to, expected] : std::initializer_list<Row>{{ApplyTo::kAll, "ecq"},
                                                               {ApplyTo::kQueues, "-cq"},
                                                               {ApplyTo::kExchanges, "e--"},
                                                               {ApplyTo::kClassicQueues, "-c-"},
                                                               {ApplyTo::kQuorumQueues, "--q"},
                                                               {ApplyTo::kStreams, "---"}}) {
    const PolicySet set({policy("p", ".*", to, 0, max_length(1))}, {});
    std::string got;
    got += set.match("/", PolicyTarget::kExchange, "n").empty() ? '-' : 'e';
    got += set.match("/", PolicyTarget::kClassicQueue, "n").empty() ? '-' : 'c';
    got += set.match("/", PolicyTarget::kQuorumQueue, "n").empty() ? '-' : 'q';
    EXPECT_EQ(got, expected) << static_cast<int>(to);
  }
}

TEST(PolicyMatch, PolicyThatTheTypeCannotFollowLeavesThePlaceToAWeakerOne) {
  const std::string limit = FieldTableBuilder().int32("delivery-limit", 3).take();
  const std::string mode = FieldTableBuilder().string("queue-mode", "lazy").take();
  const PolicySet set({policy("quorum-only", ".*", ApplyTo::kQueues, 9, limit),
                       policy("classic-only", ".*", ApplyTo::kQueues, 8, mode),
                       policy("both", ".*", ApplyTo::kQueues, 0, max_length(1))},
                      {});
  EXPECT_EQ(names_of(set.match("/", PolicyTarget::kClassicQueue, "q")), "classic-only");
  EXPECT_EQ(names_of(set.match("/", PolicyTarget::kQuorumQueue, "q")), "quorum-only");
  const PolicySet mixed({policy("mixed", ".*", ApplyTo::kQueues, 9, limit + max_length(4))}, {});
  EXPECT_EQ(names_of(mixed.match("/", PolicyTarget::kClassicQueue, "q")), "mixed");
}

TEST(PolicyMatch, OperatorPoliciesAreASetOfTheirOwn) {
  const PolicySet set({policy("user", ".*", ApplyTo::kAll, 9, max_length(1))},
                      {policy("operator", ".*", ApplyTo::kAll, 0, max_length(2))});
  EXPECT_EQ(names_of(set.match("/", PolicyTarget::kClassicQueue, "q")), "user");
  EXPECT_EQ(names_of(set.match_operator("/", PolicyTarget::kClassicQueue, "q")), "operator");
  EXPECT_TRUE(PolicySet().match("/", PolicyTarget::kExchange, "q").empty());
}

PolicyDefinition merging(PolicyDefinition policy) {
  policy.merge = true;
  return policy;
}

TEST(PolicyMatch, MergingPoliciesApplyBesideTheStrongestOfTheOthers) {
  const PolicySet set({policy("low", "q", ApplyTo::kAll, 1, max_length(1)),
                       merging(policy("m-low", "q", ApplyTo::kAll, 0, max_length(1))),
                       merging(policy("m-high", "q", ApplyTo::kAll, 9, max_length(1))),
                       policy("high", "q", ApplyTo::kAll, 5, max_length(1)),
                       merging(policy("m-other", "z", ApplyTo::kAll, 9, max_length(1)))},
                      {});
  EXPECT_EQ(names_of(set.match("/", PolicyTarget::kClassicQueue, "q")), "m-high high m-low");
  EXPECT_EQ(names_of(set.match("/", PolicyTarget::kExchange, "q")), "m-high high m-low");
  EXPECT_EQ(names_of(set.match("/", PolicyTarget::kClassicQueue, "z")), "m-other");
}

TEST(PolicyMatch, MergingPolicyIsStillForItsKindAndTypeOnly) {
  const std::string limit = FieldTableBuilder().int32("delivery-limit", 3).take();
  const PolicySet set({merging(policy("x", "", ApplyTo::kExchanges, 9, max_length(1))),
                       merging(policy("quorum-only", "", ApplyTo::kAll, 8, limit)),
                       policy("all", "", ApplyTo::kAll, 0, max_length(1))},
                      {});
  EXPECT_EQ(names_of(set.match("/", PolicyTarget::kClassicQueue, "n")), "all");
  EXPECT_EQ(names_of(set.match("/", PolicyTarget::kQuorumQueue, "n")), "quorum-only all");
  EXPECT_EQ(names_of(set.match("/", PolicyTarget::kExchange, "n")), "x quorum-only all");
}

// The same choice, spelled out for policies whose patterns are "^" and a prefix.
std::string naive_match(const std::vector<PolicyDefinition>& policies, PolicyTarget target,
                        const std::string& name) {
  std::vector<const PolicyDefinition*> left;
  for (const PolicyDefinition& p : policies) {
    const bool is_queue = target != PolicyTarget::kExchange;
    const bool fits =
        p.apply_to == ApplyTo::kAll || (p.apply_to == ApplyTo::kQueues && is_queue) ||
        (p.apply_to == ApplyTo::kExchanges && !is_queue) ||
        (p.apply_to == ApplyTo::kClassicQueues && target == PolicyTarget::kClassicQueue) ||
        (p.apply_to == ApplyTo::kQuorumQueues && target == PolicyTarget::kQuorumQueue);
    if (fits && name.starts_with(p.pattern.substr(1))) left.push_back(&p);
  }
  std::string names;
  bool decided = false;
  while (!left.empty()) {
    auto best = left.begin();
    for (auto at = left.begin(); at != left.end(); ++at) {
      if ((*at)->priority > (*best)->priority ||
          ((*at)->priority == (*best)->priority && (*at)->name < (*best)->name)) {
        best = at;
      }
    }
    if ((*best)->merge || !decided) names += (names.empty() ? "" : " ") + (*best)->name;
    decided |= !(*best)->merge;
    left.erase(best);
  }
  return names.empty() ? "none" : names;
}

TEST(PolicyMatch, AgreesWithANaiveMatcher) {
  EXPECT_TRUE(rc::check([] {
    const auto text = [](int max) {
      return *rc::gen::resize(max, rc::gen::container<std::string>(rc::gen::element('a', 'b')));
    };
    std::vector<PolicyDefinition> policies;
    const int count = *rc::gen::inRange(0, 12);
    for (int i = 0; i < count; ++i) {
      policies.push_back(policy(std::to_string(*rc::gen::inRange(0, 100)) + "-" + std::to_string(i),
                                "^" + text(3), static_cast<ApplyTo>(*rc::gen::inRange(0, 6)),
                                *rc::gen::inRange(-2, 3), max_length(i)));
      policies.back().merge = *rc::gen::inRange(0, 3) == 0;
    }
    const PolicySet set(policies, policies);
    for (int i = 0; i < 10; ++i) {
      const auto target = static_cast<PolicyTarget>(*rc::gen::inRange(0, 3));
      const std::string name = text(5);
      const std::string expected = naive_match(policies, target, name);
      RC_ASSERT(names_of(set.match("/", target, name)) == expected);
      RC_ASSERT(names_of(set.match_operator("/", target, name)) == expected);
    }
  }));
}

std::string validate(const FieldTableBuilder& definition, bool operator_policy = false) {
  return validate_policy_definition(FieldTable(definition.bytes()), operator_policy).value_or("ok");
}

// RabbitMQ's texts.
TEST(PolicyValidation, WrongValuesAreToldAsRabbitMqDoes) {
  for (const auto& [key, what] : std::initializer_list<std::pair<const char*, std::string>>{
           {"alternate-exchange", "alternate exchange name"},
           {"dead-letter-exchange", "dead letter exchange name"},
           {"dead-letter-routing-key", "dead letter routing key"},
           {"dead-letter-strategy", "dead letter strategy"},
           {"message-ttl", "message TTL"},
           {"expires", "queue expiry"},
           {"max-length", "maximum length"},
           {"max-length-bytes", "maximum length in bytes"},
           {"max-in-memory-length", "maximum memory in bytes"},
           {"max-in-memory-bytes", "maximum memory in bytes"},
           {"queue-mode", "queue-mode value"},
           {"queue-version", "queue-version value"},
           {"overflow", "overflow value"},
       }) {
    EXPECT_EQ(validate(FieldTableBuilder().int32(key, -1)), "-1 is not a valid " + what);
  }
  EXPECT_EQ(validate(FieldTableBuilder().string("delivery-limit", "foo")),
            "<<\"foo\">> is not a valid delivery limit");
  EXPECT_EQ(validate(FieldTableBuilder().int32("expires", 0)), "0 is not a valid queue expiry");
  EXPECT_EQ(validate(FieldTableBuilder().string("overflow", "foo")),
            "<<\"foo\">> is not a valid overflow value");
}

TEST(PolicyValidation, ValuesArePrintedAsErlangTerms) {
  std::string array;
  protocol::append_array_string(array, "a");
  const std::string map = FieldTableBuilder().int32("a", 1).take();
  const std::string end = " is not a valid message TTL";
  EXPECT_EQ(validate(FieldTableBuilder().real("message-ttl", 1.5)), "1.5" + end);
  EXPECT_EQ(validate(FieldTableBuilder().boolean("message-ttl", true)), "true" + end);
  EXPECT_EQ(validate(FieldTableBuilder().nothing("message-ttl")), "null" + end);
  EXPECT_EQ(validate(FieldTableBuilder().array("message-ttl", array)), "[<<\"a\">>]" + end);
  EXPECT_EQ(validate(FieldTableBuilder().table("message-ttl", map)), "#{<<\"a\">> => 1}" + end);
  EXPECT_EQ(validate(FieldTableBuilder().string("message-ttl", "a\"\\")),
            "<<\"a\\\"\\\\\">>" + end);
}

TEST(PolicyValidation, UnknownKeysAreListed) {
  EXPECT_EQ(validate(FieldTableBuilder().int32("foo", 1)),
            "[{<<\"foo\">>,1}] are not recognised policy settings");
  EXPECT_EQ(validate(FieldTableBuilder().string("foo", "a").boolean("bar", true)),
            "[{<<\"bar\">>,true},{<<\"foo\">>,<<\"a\">>}] are not recognised policy settings");
  EXPECT_EQ(validate(FieldTableBuilder().int32("max-priority", 1)),
            "[{<<\"max-priority\">>,1}] are not recognised policy settings");
}

TEST(PolicyValidation, FirstBadKeyInAlphabeticalOrderIsToldAndBeforeUnknownOnes) {
  EXPECT_EQ(validate(FieldTableBuilder()
                         .int32("aaa", 1)
                         .int32("max-length", 1)
                         .int32("message-ttl", -1)
                         .int32("expires", 0)),
            "0 is not a valid queue expiry");
}

TEST(PolicyValidation, EmptyDefinitionIsNoPolicy) {
  EXPECT_EQ(validate(FieldTableBuilder()), "no policy provided");
}

TEST(PolicyValidation, OperatorsMaySetLimitsOnly) {
  for (const char* key : {"expires", "message-ttl", "max-length", "max-length-bytes",
                          "max-in-memory-bytes", "delivery-limit"}) {
    EXPECT_EQ(validate(FieldTableBuilder().int32(key, 1), true), "ok") << key;
  }
  EXPECT_EQ(validate(FieldTableBuilder().string("overflow", "reject-publish"), true), "ok");
  EXPECT_EQ(validate(FieldTableBuilder().string("alternate-exchange", "a"), true),
            "[{<<\"alternate-exchange\">>,<<\"a\">>}] are not recognised policy settings");
  EXPECT_EQ(validate(FieldTableBuilder().int32("max-length", -1), true),
            "-1 is not a valid maximum length");
}

TEST(PolicyValidation, KeysOfMirrorsStreamsAndFederationAreTaken) {
  EXPECT_EQ(validate(FieldTableBuilder()
                         .string("ha-mode", "all")
                         .string("ha-sync-mode", "automatic")
                         .string("federation-upstream-set", "all")
                         .string("max-age", "1D")
                         .string("queue-master-locator", "min-masters")),
            "ok");
}

TEST(PolicyIndex, FindsWhatTryingEveryPatternFinds) {
  std::mt19937 random(1);
  const auto text_of = [&random](const std::vector<std::string>& parts) {
    std::string text;
    for (auto left = random() % 5; left > 0; --left) text += parts[random() % parts.size()];
    return text;
  };
  PolicySet set;
  std::map<std::string, std::pair<PolicyDefinition, Pattern>> all;
  for (int round = 0; round < 2000; ++round) {
    const std::string anchor = random() % 8 == 0 ? "b" : "^";
    const std::string text = anchor + text_of({"a", "a", "b", "ab", "\\.", ".", "?", "*", "{0}",
                                               "|", "$", "[ab]", "(?i)", "\\E"});
    std::string error;
    const auto pattern = Pattern::compile(text, &error);
    if (!pattern) continue;
    auto fresh =
        policy(std::to_string(random() % 12), text, ApplyTo::kAll, round % 3, max_length(1));
    fresh.merge = random() % 2 == 0;
    set.replace(all.contains(fresh.name) ? &all[fresh.name].first : nullptr, &fresh, false);
    all[fresh.name] = {fresh, *pattern};

    const std::string name = text_of({"a", "a", "b", ".", "A"});
    std::vector<std::string> expected, found;
    bool decided = false;
    for (int priority = 2; priority >= 0; --priority) {
      for (const auto& [key, it] : all) {
        if (it.first.priority != priority || !it.second.matches(name)) continue;
        if (it.first.merge || !std::exchange(decided, true)) expected.push_back(key);
      }
    }
    for (const auto& it : set.match("/", PolicyTarget::kClassicQueue, name))
      found.push_back(it->name);
    ASSERT_EQ(found, expected) << name;
  }
}

}  // namespace
}  // namespace leveret::config::policy_test
