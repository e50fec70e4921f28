#include "server/core/queues/delivery/delivery_count.h"

#include <gtest/gtest.h>
#include <string>
#include <vector>

#include "protocol/properties.h"

namespace leveret::server::delivery_count_test {
namespace {

using protocol::BasicProperties;
using protocol::FieldTable;
using protocol::FieldTableBuilder;

queue::MessageRef message_of(const BasicProperties& properties) {
  const std::string encoded = protocol::encode_properties(properties);
  queue::Message::Parts parts;
  parts.exchange = "ex";
  parts.routing_key = "key";
  parts.properties = encoded;
  parts.persistent = true;
  parts.priority = 7;
  parts.expiration_ms = 5000;
  return queue::Message::create(parts, "body");
}

// Each header as "name=value of type".
std::vector<std::string> header_texts(const queue::Message& message) {
  BasicProperties properties;
  protocol::parse_properties(message.properties(), &properties);
  std::vector<std::string> headers;
  for (const auto& header : properties.headers.value_or(FieldTable())) {
    headers.push_back(std::string(header.name) + "=" + header.value.to_text() + " of " +
                      std::string(header.value.type_name()));
  }
  return headers;
}

using Headers = std::vector<std::string>;

TEST(DeliveryCount, IsALongAlsoWhereThereWereNoHeaders) {
  const auto counted = with_delivery_count(*message_of({}), 0);
  EXPECT_EQ(header_texts(*counted), (Headers{"x-delivery-count=0 of long"}));
}

TEST(DeliveryCount, ReplacesWhatAPublisherSetAndKeepsAllElse) {
  const std::string table =
      FieldTableBuilder().string("x-delivery-count", "own").string("a", "b").take();
  BasicProperties properties;
  properties.headers = FieldTable(table);
  properties.message_id = "id";
  const auto before = message_of(properties);
  const auto counted = with_delivery_count(*before, 3);

  EXPECT_EQ(header_texts(*counted), (Headers{"a=b of longstr", "x-delivery-count=3 of long"}));
  BasicProperties after;
  protocol::parse_properties(counted->properties(), &after);
  EXPECT_EQ(after.message_id, "id");
  EXPECT_EQ(counted->exchange(), "ex");
  EXPECT_EQ(counted->routing_key(), "key");
  EXPECT_EQ(counted->body(), "body");
  EXPECT_TRUE(counted->persistent());
  EXPECT_EQ(counted->priority(), 7);
  EXPECT_EQ(counted->expiration_ms(), 5000);
}

TEST(DeliveryCount, LeavesTheMessageInTheQueueAsItWasPublished) {
  const auto message = message_of({});
  const std::string image(message->image());
  with_delivery_count(*message, 1);
  EXPECT_EQ(message->image(), image);
}

}  // namespace
}  // namespace leveret::server::delivery_count_test
