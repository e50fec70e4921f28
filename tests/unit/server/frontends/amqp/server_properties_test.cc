#include "server/frontends/amqp/server_properties.h"

#include <gtest/gtest.h>
#include <optional>
#include <string>

#include "config/rabbitmq/compatible_version.h"
#include "protocol/field_table.h"

namespace leveret::server::server_properties_test {
namespace {

TEST(ServerProperties, AreAValidTable) {
  EXPECT_EQ(protocol::validate_table(server_properties("north", reported_version({}))),
            protocol::TableError::kNone);
}

TEST(ServerProperties, OfferRabbitsNineCapabilities) {
  const std::string bytes = server_properties("north", reported_version({}));
  const auto value = protocol::FieldTable(bytes).find("capabilities");
  const auto capabilities = value ? value->table() : std::nullopt;
  ASSERT_TRUE(capabilities.has_value());
  std::size_t count = 0;
  for (const auto& field : *capabilities) {
    EXPECT_EQ(field.value.boolean(), true) << field.name;
    ++count;
  }
  EXPECT_EQ(count, 9u);
  for (const char* name : {"publisher_confirms", "exchange_exchange_bindings", "basic.nack",
                           "consumer_cancel_notify", "connection.blocked", "consumer_priorities",
                           "authentication_failure_close", "per_consumer_qos", "direct_reply_to"}) {
    EXPECT_TRUE(capabilities->find(name)) << name;
  }
}

TEST(ServerProperties, NameTheBrokerAndWhatClientsBranchOn) {
  const std::string bytes = server_properties("north", reported_version({}));
  const protocol::FieldTable table(bytes);
  EXPECT_EQ(table.find("product")->string(), "RabbitMQ");
  EXPECT_TRUE(table.find("version")->string()->starts_with("3."));
  EXPECT_EQ(table.find("broker")->string(), "Leveret");
  EXPECT_EQ(table.find("broker_version")->string(), LEVERET_VERSION);
}

}  // namespace
}  // namespace leveret::server::server_properties_test
