#include "config/model/redelivery_keys.h"

#include <cmath>
#include <gtest/gtest.h>
#include <memory>
#include <string>

#include "config/model/effective_policy.h"
#include "config/yaml/yaml_loader.h"

namespace leveret::config::redelivery_keys_test {
namespace {

using protocol::FieldTable;
using protocol::FieldTableBuilder;

// The settings in force for the first queue of a configuration file.
QueueSettings in_force_for(const std::string& yaml) {
  const Definitions all = load_yaml(yaml, "f").definitions;
  QueueSettings declared;
  EXPECT_FALSE(parse_queue_arguments({"/", "q"}, FieldTable(all.queues.at(0).arguments), true,
                                     false, false, &declared));
  const PolicySet policies(all.policies, all.operator_policies);
  const PolicyTarget target = target_of(declared.type);
  return effective_queue(declared, policies.match("/", target, "q"),
                         policies.match_operator("/", target, "q"))
      .settings;
}

std::string declaration_error(const std::string& arguments) {
  QueueSettings ignored;
  const auto error =
      parse_queue_arguments({"/", "q"}, FieldTable(arguments), true, false, false, &ignored);
  return error ? error->text : "";
}

TEST(RedeliveryKeys, GroupByIsASingleField) {
  for (const char* field : {"routing_key", "tenant", "\"x-tenant\"", "properties.correlation_id",
                            "body.customer.id", "body.items[0].sku"}) {
    EXPECT_EQ(group_field_problem(field), "") << field;
  }
  for (const char* other : {"", "1", "'a'", "x-tenant", "a = 1", "NOT a", "a OR b", "a IS NULL",
                            "properties.colour", "body.items[*].sku", "a b"}) {
    EXPECT_NE(group_field_problem(other), "") << other;
  }
}

TEST(RedeliveryKeys, ArgumentsAreReadFromYamlWithUnits) {
  const QueueSettings settings = in_force_for(
      "queues: [{name: q, arguments: {x-group-by: body.id, x-delayed-retry-type: failed, "
      "x-delayed-retry-min: 2s, x-delayed-retry-max: 9000}}]");
  EXPECT_EQ(settings.group_by, "body.id");
  EXPECT_EQ(settings.retry_type, RetryType::kFailed);
  EXPECT_EQ(settings.retry_min_ms, 2000);
  EXPECT_EQ(settings.retry_max_ms, 9000);
}

TEST(RedeliveryKeys, InvalidDeclarationsAreRefused) {
  const auto text = [](const char* name, const char* value) {
    return FieldTableBuilder().string(name, value).take();
  };
  const std::string min = FieldTableBuilder().int32("x-delayed-retry-min", 5).take();
  const std::string max = FieldTableBuilder().int32("x-delayed-retry-max", 5).take();
  const std::string disabled = text("x-delayed-retry-type", "disabled");
  EXPECT_NE(
      declaration_error(text("x-delayed-retry-type", "all")).find("needs x-delayed-retry-min"),
      std::string::npos);
  EXPECT_NE(declaration_error(text("x-delayed-retry-type", "often") + min), "");
  EXPECT_NE(declaration_error(text("x-delayed-retry-min", "5")), "");
  EXPECT_NE(declaration_error(text("x-group-by", "a + b")), "");
  for (const std::string& argument : {min, max, disabled, text("x-group-by", "a")}) {
    EXPECT_EQ(declaration_error(argument), "");
    EXPECT_NE(declaration_error(argument + text("x-queue-type", "stream")).find("of queue type"),
              std::string::npos);
  }
}

TEST(RedeliveryKeys, RetryKeysReachClassicQueuesOnlyByName) {
  const auto type_with = [](const std::string& queue_type, const std::string& apply_to) {
    return in_force_for("queues: [{name: q, arguments: {x-queue-type: " + queue_type +
                        "}}]\npolicies: [{name: p, pattern: q, apply-to: " + apply_to +
                        ", definition: {delayed-retry-type: all, delayed-retry-min: 1s, "
                        "max-length: 5}}]")
        .retry_type;
  };
  for (const char* apply_to : {"all", "queues", "quorum_queues"}) {
    EXPECT_EQ(type_with("classic", apply_to), std::nullopt);
    EXPECT_EQ(type_with("quorum", apply_to), RetryType::kAll);
  }
  EXPECT_EQ(type_with("classic", "classic_queues"), RetryType::kAll);
}

TEST(RedeliveryKeys, ArgumentsWinExceptForLowerWaits) {
  const QueueSettings settings = in_force_for(
      "queues: [{name: q, arguments: {x-queue-type: quorum, x-group-by: a, "
      "x-delayed-retry-type: failed, x-delayed-retry-min: 50}}]\n"
      "policies: [{name: p, pattern: q, definition: {group-by: b, delayed-retry-type: all, "
      "delayed-retry-min: 20}}]");
  EXPECT_EQ(settings.group_by, "a");
  EXPECT_EQ(settings.retry_type, RetryType::kFailed);
  EXPECT_EQ(settings.retry_min_ms, 20);
  EXPECT_EQ(
      in_force_for("queues: [q]\npolicies: [{name: p, pattern: q, definition: {group-by: b}}]")
          .group_by,
      "b");
}

TEST(RedeliveryKeys, AFileWithValuesThatWereIgnoredStillLoads) {
  const std::string yaml =
      "queues: [{name: q, arguments: {x-queue-type: quorum, x-group-by: a-b, x-max-length: 3, "
      "x-delayed-retry-type: all, x-delayed-retry-min: soon}}]\n"
      "policies: [{name: p, pattern: q, definition: {delayed-retry-type: all, "
      "delayed-retry-min: 7D1, delayed-retry-max: [1]}}]";
  EXPECT_EQ(load_yaml(yaml, "f").notices.size(), 6U);
  QueueSettings expected;
  expected.type = QueueType::kQuorum;
  expected.max_length = 3;
  EXPECT_EQ(in_force_for(yaml), expected);
}

TEST(RedeliveryKeys, AFileIsToldWhenAPolicyPassesOverClassicQueues) {
  const auto notices = [](const std::string& section, const std::string& rest) {
    return load_yaml("queues: [classic, {name: quorum, arguments: {x-queue-type: quorum}}]\n" +
                         section + ": [{name: p, definition: {delivery-limit: 3}, " + rest + "}]",
                     "f")
        .notices.size();
  };
  for (const char* section : {"policies", "operator_policies"}) {
    EXPECT_EQ(notices(section, "pattern: ''"), 1U);
    EXPECT_EQ(notices(section, "pattern: other, apply-to: queues"), 1U);
    EXPECT_EQ(notices(section, "pattern: quorum"), 0U);
    EXPECT_EQ(notices(section, "pattern: '', apply-to: classic_queues"), 0U);
    EXPECT_EQ(notices(section, "pattern: '', apply-to: quorum_queues"), 0U);
  }
}

TEST(RedeliveryKeys, APolicyReplacesTheDefaultLimitOfRabbitMq4) {
  for (const int limit : {-1, 50}) {
    PolicyDefinition policy;
    policy.definition = FieldTableBuilder().int32("delivery-limit", limit).take();
    QueueSettings declared;
    declared.type = QueueType::kQuorum;
    EffectiveQueue queue =
        effective_queue(declared, {std::make_shared<const PolicyDefinition>(policy)}, {});
    use_rabbitmq4_defaults(&queue);
    EXPECT_EQ(queue.settings.delivery_limit.value_or(-1), limit);
  }
}

TEST(RedeliveryKeys, TheStrictestRateAndConcurrencyApply) {
  const auto with = [](const std::string& policy, const std::string& of_operator) {
    return in_force_for(
        "queues: [{name: q, arguments: {x-group-by: a, x-group-concurrency: 0, x-delivery-rate: "
        "'2.5'}}]\n"
        "policies: [{name: p, pattern: q, definition: {" +
        policy +
        "}}]\n"
        "operator_policies: [{name: p, pattern: q, definition: {" +
        of_operator + "}}]");
  };
  EXPECT_EQ(with("delivery-rate: 3", "delivery-rate: 4").delivery_rate, 2.5);
  EXPECT_EQ(with("delivery-rate: 0.5", "delivery-rate: 1").delivery_rate, 0.5);
  EXPECT_EQ(with("group-concurrency: 5", "group-concurrency: 0").group_concurrency, 5U);
  EXPECT_EQ(with("group-concurrency: 5", "group-concurrency: 2").group_concurrency, 2U);
  EXPECT_EQ(with("delayed-retry-backoff: exponential", "max-length: 1").retry_backoff,
            RetryBackoff::kExponential);
}

TEST(RedeliveryKeys, ARateMayBeADecimal) {
  EXPECT_EQ(read_delivery_rate({'D', std::string_view("\1\0\0\0\5", 5)}), 0.5);
}

TEST(RedeliveryKeys, AStoredQueueOpensWithoutTheLimitsThatADeclarationWouldRefuse) {
  for (const std::string& argument :
       {FieldTableBuilder().real("x-delivery-rate", std::nan("")).take(),
        FieldTableBuilder().real("x-delivery-rate", HUGE_VAL).take(),
        FieldTableBuilder().int32("x-group-concurrency", 2).take(),
        FieldTableBuilder().string("x-delayed-retry-backoff", "exponential").take()}) {
    EXPECT_NE(declaration_error(argument), "");
    QueueSettings settings;
    EXPECT_EQ(restore_queue_arguments({"/", "q"}, FieldTable(argument), &settings).size(), 1U);
    EXPECT_EQ(settings, QueueSettings());
  }
}

TEST(RedeliveryKeys, NewPoliciesAreChecked) {
  const std::string type = FieldTableBuilder().string(kRetryTypeKey, "all").take();
  const std::string min = FieldTableBuilder().int32(kRetryMinKey, 1).take();
  const std::string negative = FieldTableBuilder().int32("delayed-retry-max", -1).take();
  EXPECT_TRUE(validate_policy_definition(FieldTable(type), false));
  EXPECT_TRUE(validate_policy_definition(FieldTable(negative), false));
  EXPECT_FALSE(validate_policy_definition(FieldTable(type + min), false));
}

}  // namespace
}  // namespace leveret::config::redelivery_keys_test
