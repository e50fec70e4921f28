#include "server/links/transfer/properties.h"

#include <gtest/gtest.h>
#include <string>

#include "protocol/field_table.h"
#include "protocol/properties.h"
#include "server/runtime/json/fields.h"

namespace leveret::server::properties_test {
namespace {

std::string table_from_json(const char* json) {
  return std::string(JsonFields::parse(json).all().bytes());
}

std::string properties_with_headers(const char* json) {
  const std::string headers = table_from_json(json);
  protocol::BasicProperties properties;
  properties.content_type = "text/plain";
  properties.headers = protocol::FieldTable(headers);
  return protocol::encode_properties(properties);
}

TEST(ShovelProperties, ConfiguredHeadersReplaceOnlyThoseOfTheSameName) {
  config::ShovelSettings settings;
  const std::string original = properties_with_headers(R"({"a":"1","b":"2"})");
  EXPECT_EQ(forwarded_properties(settings, "", original), original);
  settings.publish_properties = table_from_json(R"({"headers":{"b":"3"}})");
  EXPECT_EQ(forwarded_properties(settings, "", original),
            properties_with_headers(R"({"a":"1","b":"3"})"));
}

TEST(ShovelProperties, EachHopIsAddedInFrontOfTheEarlierOnes) {
  config::ShovelSettings settings;
  settings.add_forward_headers = true;
  std::string properties = properties_with_headers("{}");
  for (const char* stamp : {R"({"hop":"1"})", R"({"hop":"2"})"})
    properties = forwarded_properties(settings, table_from_json(stamp), properties);
  EXPECT_EQ(properties, properties_with_headers(R"({"x-shovelled":[{"hop":"2"},{"hop":"1"}]})"));
}

TEST(ShovelProperties, TwoDeliveriesOfOneMessageAreEqualWithoutTheirCounts) {
  const char* const again = R"({"x-delivery-count":2,"a":"1","x-acquired-count":2})";
  EXPECT_EQ(without_delivery_count(properties_with_headers(again)),
            properties_with_headers(R"({"a":"1"})"));
}

TEST(ShovelProperties, MalformedPropertiesAreForwardedUnchanged) {
  config::ShovelSettings settings;
  settings.add_timestamp_header = true;
  const std::string cut = properties_with_headers(R"({"a":"1"})").substr(0, 5);
  EXPECT_EQ(forwarded_properties(settings, "", cut), cut);
  EXPECT_EQ(without_delivery_count(cut), cut);
  EXPECT_FALSE(find_header(cut, "a").has_value());
}

}  // namespace
}  // namespace leveret::server::properties_test
