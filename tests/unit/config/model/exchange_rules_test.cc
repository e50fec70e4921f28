#include "config/model/exchange_rules.h"

#include <gtest/gtest.h>
#include <string>

#include "protocol/field_table.h"

// Texts are those of RabbitMQ 3.10.8, unless a test says otherwise.
namespace leveret::config::exchange_rules_test {
namespace {

using protocol::FieldTable;
using protocol::FieldTableBuilder;

std::string text_of(const std::optional<protocol::AmqpError>& error) {
  if (!error) return "ok";
  EXPECT_EQ(error->code, protocol::ReplyCode::kPreconditionFailed);
  return error->text;
}

std::string check(std::string_view type, const std::string& arguments) {
  return text_of(check_type_arguments({"/", "x"}, type, FieldTable(arguments)));
}

std::string check(const std::string& arguments) {
  return check("x-consistent-hash", arguments);
}

std::string property(const char* name) {
  return FieldTableBuilder().string("hash-property", name).take();
}

std::string header(const char* name) {
  return FieldTableBuilder().string("hash-header", name).take();
}

TEST(ConsistentHashArguments, HeaderAndPropertyExcludeEachOther) {
  EXPECT_EQ(check(""), "ok");
  EXPECT_EQ(check(header("h")), "ok");
  EXPECT_EQ(check(header("")), "ok");
  EXPECT_EQ(check(header("h") + property("message_id")),
            "PRECONDITION_FAILED - hash-header and hash-property are mutually exclusive");
  EXPECT_EQ(check(property("app_id") + header("h")),
            "PRECONDITION_FAILED - hash-header and hash-property are mutually exclusive");
}

TEST(ConsistentHashArguments, ThreePropertiesCanBeHashed) {
  for (const char* name : {"correlation_id", "message_id", "timestamp"}) {
    EXPECT_EQ(check(property(name)), "ok");
  }
  EXPECT_EQ(check(property("app_id")), "PRECONDITION_FAILED - Unsupported property: app_id");
  EXPECT_EQ(check(property("")), "PRECONDITION_FAILED - Unsupported property: ");
}

TEST(ConsistentHashArguments, MustBeText) {
  // RabbitMQ: 541 without a text.
  EXPECT_EQ(check(FieldTableBuilder().int32("hash-header", 5).take()),
            "PRECONDITION_FAILED - invalid type 'signedint' for arg 'hash-header' in exchange 'x' "
            "in vhost '/'");
  EXPECT_EQ(check(FieldTableBuilder().boolean("hash-property", true).take()),
            "PRECONDITION_FAILED - invalid type 'bool' for arg 'hash-property' in exchange 'x' in "
            "vhost '/'");
}

TEST(ConsistentHashArguments, MeanNothingToOtherTypes) {
  for (const char* type : {"direct", "headers", "x-random", "x-modulus-hash", "x-local-random"}) {
    EXPECT_EQ(check(type, property("app_id")), "ok");
  }
}

TEST(ConsistentHashArguments, SayWhatIsHashed) {
  using Kind = HashSource::Kind;
  const auto source = [](const std::string& arguments) {
    return hash_source(FieldTable(arguments));
  };
  EXPECT_EQ(source("").kind, Kind::kRoutingKey);
  EXPECT_EQ(source(header("user")).kind, Kind::kHeader);
  EXPECT_EQ(source(header("user")).header, "user");
  EXPECT_EQ(source(property("correlation_id")).kind, Kind::kCorrelationId);
  EXPECT_EQ(source(property("message_id")).kind, Kind::kMessageId);
  EXPECT_EQ(source(property("timestamp")).kind, Kind::kTimestamp);
}

constexpr std::string_view kDeduplication = "x-message-deduplication";

FieldTableBuilder cache_of(std::int32_t size) {
  FieldTableBuilder arguments;
  arguments.int32("x-cache-size", size);
  return arguments;
}

TEST(DeduplicationArguments, NeedACacheSize) {
  const std::string refusal =
      "PRECONDITION_FAILED - Missing or invalid argument, 'x-cache-size' must be an integer "
      "greater than 0";
  const auto with = [](auto&& builder) { return check(kDeduplication, builder.take()); };
  EXPECT_EQ(with(cache_of(1)), "ok");
  EXPECT_EQ(with(FieldTableBuilder().string("x-cache-size", "10")), "ok");
  EXPECT_EQ(with(FieldTableBuilder()), refusal);
  EXPECT_EQ(with(cache_of(0)), refusal);
  EXPECT_EQ(with(cache_of(-1)), refusal);
  EXPECT_EQ(with(FieldTableBuilder().boolean("x-cache-size", true)), refusal);
  for (const char* text : {"", "0", "-5", "ten", "10 ", "99999999999999999999"}) {
    EXPECT_EQ(with(FieldTableBuilder().string("x-cache-size", text)), refusal) << text;
  }
}

TEST(DeduplicationArguments, TimeToLiveIsPositiveAndThePersistenceKnown) {
  const auto with = [](auto&& builder) { return check(kDeduplication, builder.take()); };
  EXPECT_EQ(with(cache_of(5).int64("x-cache-ttl", 1)), "ok");
  EXPECT_EQ(with(cache_of(5).string("x-cache-ttl", "1000")), "ok");
  EXPECT_EQ(with(cache_of(5).int64("x-cache-ttl", 0)),
            "PRECONDITION_FAILED - Invalid argument, 'x-cache-ttl' must be an integer greater than "
            "0");
  EXPECT_EQ(with(cache_of(5).string("x-cache-persistence", "memory")), "ok");
  const std::string odd =
      "PRECONDITION_FAILED - Invalid argument, 'x-cache-persistence' must be either 'disk' or "
      "'memory'";
  EXPECT_EQ(with(cache_of(5).string("x-cache-persistence", "tape")), odd);
  EXPECT_EQ(with(cache_of(5).int32("x-cache-persistence", 1)), odd);
  EXPECT_EQ(with(cache_of(5).string("x-cache-persistence", "disk")), "ok");
}

TEST(DeduplicationArguments, ACacheOnDiskNeedsADurableExchange) {
  const std::string disk = cache_of(5).string("x-cache-persistence", "disk").take();
  const std::string memory = cache_of(5).take();
  EXPECT_TRUE(check_cache_durability(kDeduplication, false, protocol::FieldTable(disk)));
  EXPECT_FALSE(check_cache_durability(kDeduplication, true, protocol::FieldTable(disk)));
  EXPECT_FALSE(check_cache_durability(kDeduplication, false, protocol::FieldTable(memory)));
  EXPECT_FALSE(check_cache_durability("fanout", false, protocol::FieldTable(disk)));
}

TEST(DeduplicationArguments, SayWhatIsRemembered) {
  const std::string arguments =
      FieldTableBuilder().string("x-cache-size", "12").int32("x-cache-ttl", 34).take();
  const DeduplicationSettings settings = deduplication_settings(FieldTable(arguments));
  EXPECT_EQ(settings.size, 12u);
  EXPECT_EQ(settings.ttl_ms, 34);
  EXPECT_EQ(deduplication_settings(FieldTable(cache_of(1).take())).ttl_ms, std::nullopt);
}

TEST(DelayedArguments, AreCheckedAsOfTheTypeThatIsDelayed) {
  const auto delayed = [](std::string_view type, const std::string& more) {
    return check("x-delayed-message",
                 FieldTableBuilder().string("x-delayed-type", type).take() + more);
  };
  EXPECT_EQ(delayed("x-message-deduplication", cache_of(1).take()), "ok");
  EXPECT_NE(delayed("x-message-deduplication", ""), "ok");
  EXPECT_EQ(delayed("x-consistent-hash", property("app_id")),
            "PRECONDITION_FAILED - Unsupported property: app_id");
  const auto length = [](std::int32_t messages) {
    return FieldTableBuilder().int32("x-recent-history-length", messages).take();
  };
  EXPECT_EQ(delayed("x-recent-history", length(1)), "ok");
  EXPECT_NE(delayed("x-recent-history", length(0)), "ok");
  EXPECT_EQ(delayed("direct", property("app_id") + length(0)), "ok");
  for (const std::string& other :
       {std::string(), FieldTableBuilder().int32("x-delayed-type", 1).take(),
        FieldTableBuilder().string("x-delayed-type", "x-delayed-message").take()}) {
    EXPECT_EQ(check("x-delayed-message", other), "ok") << "is for others to refuse";
  }
}

TEST(BindingWeight, IsAnIntegerFromOneOn) {
  const auto parse = [](std::string_view key, std::uint32_t expected) {
    std::uint32_t weight = 0;
    EXPECT_EQ(text_of(parse_binding_weight(key, &weight)), "ok") << key;
    EXPECT_EQ(weight, expected) << key;
  };
  parse("1", 1);
  parse("10", 10);
  parse("+1", 1);
  parse("0000000000000001", 1);
  parse("4294967295", 4294967295);
}

TEST(BindingWeight, AllElseIsRefused) {
  std::uint32_t weight = 7;
  const auto refusal = [&weight](std::string_view key) {
    const std::string text = text_of(parse_binding_weight(key, &weight));
    const std::string start = "PRECONDITION_FAILED - The binding key must ";
    return text.starts_with(start) ? text.substr(start.size()) : text;
  };
  EXPECT_EQ(refusal("foo"), "be an integer: <<\"foo\">>");
  EXPECT_EQ(refusal(""), "be an integer: <<>>");
  for (const char* key : {"1.0", " 1", "1 ", "16#5", "1_0", "1e3", "+", "-", "+-1", "--1"}) {
    EXPECT_EQ(refusal(key), "be an integer: <<\"" + std::string(key) + "\">>");
  }
  for (const char* key : {"0", "-1", "+0", "-0", "000", "-99999999999999999999"}) {
    EXPECT_EQ(refusal(key), "be greater than 0") << key;
  }
  // RabbitMQ takes them, as long as memory lasts.
  for (const char* key : {"4294967296", "99999999999999999999999"}) {
    EXPECT_EQ(refusal(key), "not be greater than 4294967295") << key;
  }
  EXPECT_EQ(weight, 7u);
}

}  // namespace
}  // namespace leveret::config::exchange_rules_test
