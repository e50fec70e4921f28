#include "config/model/effective_policy.h"

#include <algorithm>
#include <array>
#include <gtest/gtest.h>
#include <limits>
#include <map>
#include <memory>
#include <optional>
#include <rapidcheck.h>
#include <string>
#include <vector>

#include "protocol/field_table.h"

namespace leveret::config::effective_policy_test {
namespace {

using protocol::FieldTable;
using protocol::FieldTableBuilder;
using Source = EffectiveKey::Source;

PolicyDefinition policy(const std::string& name, int priority, const std::string& definition,
                        bool merge = false) {
  PolicyDefinition result;
  result.vhost = "/";
  result.name = name;
  result.priority = priority;
  result.definition = definition;
  result.merge = merge;
  return result;
}

std::string max_length(int n) {
  return FieldTableBuilder().int32("max-length", n).take();
}

std::string ttl(int ms) {
  return FieldTableBuilder().int32("message-ttl", ms).take();
}

std::string text_key(const char* key, const std::string& value) {
  return FieldTableBuilder().string(key, value).take();
}

AppliedPolicies one(const PolicyDefinition* policy) {
  if (policy == nullptr) return {};
  return {std::make_shared<const PolicyDefinition>(*policy)};
}

QueueSettings settings_of(const QueueSettings& arguments, const PolicyDefinition* user,
                          const PolicyDefinition* limit) {
  return effective_queue(arguments, one(user), one(limit)).settings;
}

std::optional<std::string> alternate_of(const std::optional<std::string>& argument,
                                        const PolicyDefinition* user) {
  return effective_exchange(argument, one(user)).alternate_exchange;
}

TEST(EffectiveSettings, APolicyDecidesOnDeduplicationBeforeTheArgument) {
  const auto with = [](bool on) {
    return policy("p", 1, FieldTableBuilder().boolean("x-message-deduplication", on).take());
  };
  const PolicyDefinition on = with(true);
  const PolicyDefinition off = with(false);
  QueueSettings argument;
  EXPECT_TRUE(settings_of(argument, &on, nullptr).deduplicates);
  argument.deduplicates = true;
  EXPECT_TRUE(settings_of(argument, nullptr, nullptr).deduplicates);
  EXPECT_FALSE(settings_of(argument, &off, nullptr).deduplicates);
  const EffectiveQueue effective = effective_queue(argument, one(&off), {});
  EXPECT_EQ(effective.policy.to_text(), "x-message-deduplication false (policy 'p')");
}

TEST(EffectiveSettings, SmallestNumberOfArgumentPolicyAndOperatorCounts) {
  const auto with_length = [](std::optional<int> argument, std::optional<int> user,
                              std::optional<int> limit) {
    QueueSettings arguments;
    if (argument) arguments.max_length = *argument;
    const PolicyDefinition p = policy("p", 0, max_length(user.value_or(0)));
    const PolicyDefinition o = policy("o", 0, max_length(limit.value_or(0)));
    return settings_of(arguments, user ? &p : nullptr, limit ? &o : nullptr).max_length;
  };
  EXPECT_EQ(with_length({}, {}, {}), std::nullopt);
  EXPECT_EQ(with_length(5, {}, {}), 5);
  EXPECT_EQ(with_length({}, 5, {}), 5);
  EXPECT_EQ(with_length({}, {}, 5), 5);
  EXPECT_EQ(with_length(1, 2, 3), 1);
  EXPECT_EQ(with_length(3, 1, 2), 1);
  EXPECT_EQ(with_length(3, 2, 1), 1);
  EXPECT_EQ(with_length({}, 3, 2), 2);
}

TEST(EffectiveSettings, APolicyThatNeverExpiresAnythingIsBoundedLikeArguments) {
  FieldTableBuilder table;
  table.int64("message-ttl", std::numeric_limits<std::int64_t>::max());
  table.int64("expires", std::numeric_limits<std::int64_t>::max());
  table.int64("max-length", std::numeric_limits<std::int64_t>::max());
  const PolicyDefinition p = policy("p", 0, table.take());
  const QueueSettings settings = settings_of({}, &p, nullptr);
  EXPECT_EQ(settings.message_ttl_ms, kExpiryMaxMs);
  EXPECT_EQ(settings.expires_ms, kExpiryMaxMs);
  EXPECT_EQ(settings.max_length, std::numeric_limits<std::int64_t>::max());
}

TEST(EffectiveSettings, EveryNumberIsMerged) {
  const PolicyDefinition p = policy("p", 0,
                                    FieldTableBuilder()
                                        .int32("message-ttl", 1)
                                        .int64("expires", 2)
                                        .int32("max-length", 3)
                                        .int32("max-length-bytes", 4)
                                        .int32("delivery-limit", 5)
                                        .int32("consumer-timeout", 6)
                                        .take());
  QueueSettings arguments;
  arguments.type = QueueType::kQuorum;
  const QueueSettings merged = settings_of(arguments, &p, nullptr);
  EXPECT_EQ(merged.message_ttl_ms, 1);
  EXPECT_EQ(merged.expires_ms, 2);
  EXPECT_EQ(merged.max_length, 3);
  EXPECT_EQ(merged.max_length_bytes, 4);
  EXPECT_EQ(merged.delivery_limit, 5);
  EXPECT_EQ(merged.consumer_timeout_ms, 6);
}

TEST(EffectiveSettings, DeliveryLimitIsForQuorumQueuesAndNegativeIsNone) {
  const auto limit_of = [](QueueType type, std::optional<int> argument, int user) {
    QueueSettings arguments;
    arguments.type = type;
    if (argument) arguments.delivery_limit = *argument;
    const PolicyDefinition p =
        policy("p", 0, FieldTableBuilder().int32("delivery-limit", user).take());
    return settings_of(arguments, &p, nullptr).delivery_limit;
  };
  EXPECT_EQ(limit_of(QueueType::kClassic, {}, 3), std::nullopt);
  EXPECT_EQ(limit_of(QueueType::kQuorum, {}, 3), 3);
  EXPECT_EQ(limit_of(QueueType::kQuorum, {}, -1), std::nullopt);
  EXPECT_EQ(limit_of(QueueType::kQuorum, 4, -1), 4);
}

TEST(EffectiveSettings, ArgumentWinsForDeadLetterKeys) {
  const PolicyDefinition p = policy("p", 0,
                                    FieldTableBuilder()
                                        .string("dead-letter-exchange", "policy-x")
                                        .string("dead-letter-routing-key", "policy-k")
                                        .take());
  QueueSettings arguments;
  EXPECT_EQ(settings_of(arguments, &p, nullptr).dead_letter_exchange, "policy-x");
  arguments.dead_letter_exchange = "";
  const QueueSettings merged = settings_of(arguments, &p, nullptr);
  EXPECT_EQ(merged.dead_letter_exchange, "");
  EXPECT_EQ(merged.dead_letter_routing_key, "policy-k");
}

TEST(EffectiveSettings, DeadLettersAreKeptWithStrategyOverflowAndExchange) {
  const std::string strategy = text_key("dead-letter-strategy", "at-least-once");
  const std::string exchange = text_key("dead-letter-exchange", "x");
  const std::string overflow = text_key("overflow", "reject-publish");
  const auto kept = [](const std::string& definition, QueueSettings arguments = {}) {
    arguments.type = QueueType::kQuorum;
    const PolicyDefinition p = policy("p", 0, definition);
    return settings_of(arguments, &p, nullptr).keeps_dead_letters();
  };
  EXPECT_TRUE(kept(strategy + exchange + overflow));
  EXPECT_FALSE(kept(strategy + exchange));
  EXPECT_FALSE(kept(strategy + overflow));
  EXPECT_FALSE(kept(exchange + overflow));
  EXPECT_FALSE(kept(strategy + exchange + text_key("overflow", "reject-publish-dlx")));
  QueueSettings arguments;
  arguments.dead_letter_strategy = DeadLetterStrategy::kAtMostOnce;
  EXPECT_FALSE(kept(strategy + exchange + overflow, arguments));
  arguments.dead_letter_strategy = DeadLetterStrategy::kAtLeastOnce;
  EXPECT_TRUE(
      kept(text_key("dead-letter-strategy", "at-most-once") + exchange + overflow, arguments));
}

TEST(EffectiveSettings, OverflowPrecedenceDependsOnTheQueueType) {
  const auto overflow = [](const char* value) {
    return policy("p", 0, FieldTableBuilder().string("overflow", value).take());
  };
  const PolicyDefinition reject = overflow("reject-publish");
  const PolicyDefinition dlx = overflow("reject-publish-dlx");
  QueueSettings unset;
  QueueSettings declared;
  declared.overflow = Overflow::kDropHead;
  declared.overflow_declared = true;
  const auto merged = [](QueueSettings arguments, QueueType type, const PolicyDefinition* user,
                         const PolicyDefinition* limit) {
    arguments.type = type;
    return settings_of(arguments, user, limit).overflow;
  };
  EXPECT_EQ(merged(unset, QueueType::kClassic, nullptr, nullptr), Overflow::kDropHead);
  EXPECT_EQ(merged(unset, QueueType::kClassic, &reject, nullptr), Overflow::kRejectPublish);
  EXPECT_EQ(merged(declared, QueueType::kClassic, &reject, nullptr), Overflow::kDropHead);
  EXPECT_EQ(merged(declared, QueueType::kQuorum, &reject, nullptr), Overflow::kRejectPublish);
  EXPECT_EQ(merged(unset, QueueType::kClassic, &reject, &dlx), Overflow::kRejectPublishDlx);
}

TEST(EffectiveSettings, WithoutPoliciesTheArgumentsStand) {
  QueueSettings arguments;
  arguments.max_priority = 5;
  arguments.single_active_consumer = true;
  arguments.expires_ms = 9;
  EXPECT_EQ(settings_of(arguments, nullptr, nullptr), arguments);
}

TEST(EffectiveAlternateExchange, ArgumentWinsOverPolicy) {
  const PolicyDefinition p =
      policy("p", 0, FieldTableBuilder().string("alternate-exchange", "from-policy").take());
  const PolicyDefinition without = policy("p", 0, max_length(1));
  EXPECT_EQ(alternate_of("own", &p), "own");
  EXPECT_EQ(alternate_of(std::nullopt, &p), "from-policy");
  EXPECT_EQ(alternate_of(std::nullopt, &without), std::nullopt);
  EXPECT_EQ(alternate_of(std::nullopt, nullptr), std::nullopt);
}

// What a queue named "q" gets from a broker with these policies.
EffectiveQueue on_queue(const std::vector<PolicyDefinition>& policies,
                        const std::vector<PolicyDefinition>& operator_policies = {},
                        const QueueSettings& arguments = {}) {
  const PolicySet set(policies, operator_policies);
  const auto target = arguments.type == QueueType::kQuorum ? PolicyTarget::kQuorumQueue
                                                           : PolicyTarget::kClassicQueue;
  return effective_queue(arguments, set.match("/", target, "q"),
                         set.match_operator("/", target, "q"));
}

TEST(MergedPolicies, EachKeyIsThatOfTheStrongestThatSetsIt) {
  const EffectiveQueue queue = on_queue(
      {policy("base", 5, max_length(10) + text_key("dead-letter-exchange", "x")),
       policy("first", 9, max_length(99), /*merge=*/true),
       policy("last", 1, max_length(1) + ttl(7), /*merge=*/true), policy("never", 4, ttl(1))});
  EXPECT_EQ(queue.settings.max_length, 99);
  EXPECT_EQ(queue.settings.dead_letter_exchange, "x");
  EXPECT_EQ(queue.settings.message_ttl_ms, 7);
  EXPECT_EQ(queue.policy.to_text(),
            "dead-letter-exchange x (policy 'base'), max-length 99 (policy 'first'), "
            "message-ttl 7 (policy 'last')");
}

TEST(MergedPolicies, WithoutMergeOnlyTheStrongestCounts) {
  const EffectiveQueue queue = on_queue({policy("a", 2, max_length(10)), policy("b", 1, ttl(7))});
  EXPECT_EQ(queue.settings.message_ttl_ms, std::nullopt);
  EXPECT_EQ(queue.policy.to_text(), "max-length 10 (policy 'a')");
}

TEST(MergedPolicies, OperatorPoliciesMergeAmongThemselves) {
  const EffectiveQueue queue = on_queue({policy("p", 0, max_length(10) + ttl(10))},
                                        {policy("loose", 9, max_length(50), /*merge=*/true),
                                         policy("tight", 1, max_length(5) + ttl(5), true)});
  EXPECT_EQ(queue.settings.max_length, 10);
  EXPECT_EQ(queue.settings.message_ttl_ms, 5);
  EXPECT_EQ(queue.policy.to_text(),
            "max-length 10 (policy 'p'), message-ttl 5 (operator policy 'tight')");
}

TEST(MergedPolicies, ExchangesGetTheAlternateExchangeOfTheStrongestThatNamesOne) {
  const PolicySet set({policy("base", 5, text_key("federation-upstream-set", "all")),
                       policy("ae", 1, text_key("alternate-exchange", "spare"), /*merge=*/true)},
                      {});
  const EffectiveExchange merged =
      effective_exchange(std::nullopt, set.match("/", PolicyTarget::kExchange, "x"));
  EXPECT_EQ(merged.alternate_exchange, "spare");
  EXPECT_EQ(merged.policy.to_text(),
            "alternate-exchange spare (policy 'ae'), federation-upstream-set all (policy 'base')");
  const EffectiveExchange own =
      effective_exchange("own", set.match("/", PolicyTarget::kExchange, "x"));
  EXPECT_EQ(own.alternate_exchange, "own");
  EXPECT_EQ(own.policy.find("alternate-exchange")->source, Source::kArgument);
}

TEST(ExplainedPolicy, ArgumentsThatWinAreNamed) {
  QueueSettings arguments;
  arguments.max_length = 5;
  arguments.message_ttl_ms = 20;
  arguments.dead_letter_exchange = "own";
  const EffectiveQueue queue =
      on_queue({policy("p", 0, max_length(5) + ttl(10) + text_key("dead-letter-exchange", "x"))},
               {}, arguments);
  EXPECT_EQ(queue.policy.to_text(),
            "dead-letter-exchange (argument), max-length (argument), message-ttl 10 (policy 'p')");
  ASSERT_NE(queue.policy.find("message-ttl"), nullptr);
  EXPECT_EQ(queue.policy.find("message-ttl")->policy->name, "p");
  EXPECT_EQ(queue.policy.find("expires"), nullptr);
}

TEST(ExplainedPolicy, KeysOfTheOtherQueueTypeAreLeftOut) {
  const std::string both = max_length(5) + FieldTableBuilder().int32("delivery-limit", 3).take();
  EXPECT_EQ(on_queue({policy("p", 0, both)}).policy.to_text(), "max-length 5 (policy 'p')");
  QueueSettings quorum;
  quorum.type = QueueType::kQuorum;
  EXPECT_EQ(on_queue({policy("p", 0, both)}, {}, quorum).policy.to_text(),
            "delivery-limit 3 (policy 'p'), max-length 5 (policy 'p')");
}

TEST(ExplainedPolicy, NothingIsSaidAsNothing) {
  EXPECT_EQ(on_queue({}).policy.to_text(), "nothing");
}

TEST(ExplainedPolicy, IsEqualWhenTheSamePoliciesSayTheSame) {
  const auto with = [](const std::string& name, const std::string& definition) {
    return on_queue({policy(name, 0, definition)}).policy;
  };
  EXPECT_EQ(with("p", max_length(5)), with("p", max_length(5)));
  EXPECT_NE(with("p", max_length(5)), with("p", max_length(6)));
  EXPECT_NE(with("p", max_length(5)), with("o", max_length(5)));
  EXPECT_NE(with("p", max_length(5)), with("p", max_length(5) + ttl(1)));
  EXPECT_NE(with("p", max_length(5)), on_queue({}, {policy("p", 0, max_length(5))}).policy);
}

// A key's value and where it comes from.
using Setting = std::pair<std::int64_t, std::string>;
using Settings = std::map<std::string, Setting>;

constexpr std::array<const char*, 4> kModelKeys = {"max-length", "max-length-bytes", "message-ttl",
                                                   "expires"};

// The policies one after the other, strongest first; keys that are there are left alone.
Settings naive_merge(std::vector<PolicyDefinition> policies, const std::string& kind) {
  std::sort(policies.begin(), policies.end(), [](const auto& a, const auto& b) {
    return a.priority != b.priority ? a.priority > b.priority : a.name < b.name;
  });
  Settings result;
  bool decided = false;
  for (const PolicyDefinition& p : policies) {
    if (!std::string("queue").starts_with(p.pattern.substr(1)) || (decided && !p.merge)) continue;
    decided |= !p.merge;
    for (const auto& entry : FieldTable(p.definition)) {
      result.emplace(entry.name, Setting(*entry.value.integer(), kind + p.name));
    }
  }
  return result;
}

TEST(MergedPolicies, AgreeWithANaiveMerge) {
  EXPECT_TRUE(rc::check([] {
    const auto random_policies = [] {
      std::vector<PolicyDefinition> all;
      const int count = *rc::gen::inRange(0, 7);
      for (int i = 0; i < count; ++i) {
        std::string definition;
        for (const char* key : kModelKeys) {
          if (*rc::gen::inRange(0, 3) > 0) continue;
          definition += FieldTableBuilder().int32(key, *rc::gen::inRange(1, 9)).take();
        }
        if (definition.empty()) definition = max_length(*rc::gen::inRange(1, 9));
        all.push_back(policy(std::to_string(i), *rc::gen::inRange(-1, 3), definition,
                             *rc::gen::arbitrary<bool>()));
        all.back().pattern = *rc::gen::element<std::string>("^q", "^queue", "^other", "^");
      }
      return all;
    };
    const auto policies = random_policies();
    const auto operators = random_policies();
    Settings expected;
    QueueSettings arguments;
    if (*rc::gen::arbitrary<bool>()) {
      arguments.max_length = *rc::gen::inRange(1, 9);
      expected["max-length"] = {*arguments.max_length, "argument"};
    }
    for (const Settings& more :
         {naive_merge(policies, "policy "), naive_merge(operators, "operator policy ")}) {
      for (const auto& [key, setting] : more) {
        const auto [at, is_new] = expected.emplace(key, setting);
        if (setting.first < at->second.first) at->second = setting;
      }
    }
    const PolicySet set(policies, operators);
    const EffectiveQueue queue =
        effective_queue(arguments, set.match("/", PolicyTarget::kClassicQueue, "queue"),
                        set.match_operator("/", PolicyTarget::kClassicQueue, "queue"));
    const auto value_of = [&](const std::string& key) {
      const auto at = expected.find(key);
      return at == expected.end() ? std::nullopt : std::optional(at->second.first);
    };
    RC_ASSERT(queue.settings.max_length == value_of("max-length"));
    RC_ASSERT(queue.settings.max_length_bytes == value_of("max-length-bytes"));
    RC_ASSERT(queue.settings.message_ttl_ms == value_of("message-ttl"));
    RC_ASSERT(queue.settings.expires_ms == value_of("expires"));
    std::map<std::string, std::string> sources;
    for (const EffectiveKey& key : queue.policy.keys) {
      sources[std::string(key.name)] =
          !key.policy
              ? "argument"
              : (key.source == Source::kPolicy ? "policy " : "operator policy ") + key.policy->name;
    }
    RC_ASSERT(sources.size() == expected.size());
    for (const auto& [key, setting] : expected) RC_ASSERT(sources[key] == setting.second);
  }));
}

}  // namespace
}  // namespace leveret::config::effective_policy_test
