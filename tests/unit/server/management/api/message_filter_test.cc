#include "server/management/api/messages/message_filter.h"

#include <cstdint>
#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>
#include <stdexcept>
#include <string>

#include "protocol/field_table.h"
#include "protocol/properties.h"
#include "server/runtime/json/writer.h"

namespace leveret::server::message_filter_test {
namespace {

queue::Entry entry_to_filter(std::uint64_t id, const std::string& exchange, const std::string& key,
                             std::string_view headers, const std::string& body) {
  protocol::BasicProperties properties;
  properties.headers = protocol::FieldTable(headers);
  const std::string encoded = protocol::encode_properties(properties);
  return {MessageSeq(id), queue::Message::create({exchange, key, encoded, body.size()}, body)};
}

RC_GTEST_PROP(MessageFilterProperty, AMessageMustMeetEveryCondition, ()) {
  const auto word = rc::gen::element<std::string>("", "X", "XY", "Y");
  const std::string exchange = *word, key = *word, header = *word, body = *word;
  const auto id = *rc::gen::inRange<std::uint64_t>(1, 4);
  const queue::Entry entry = entry_to_filter(
      id, exchange, key, protocol::FieldTableBuilder().string("h", header).take(), body);

  bool expected = true;
  const auto maybe = [] { return *rc::gen::resize(100, rc::gen::inRange(0, 3)) == 0; };
  const std::string json = json_object([&](JsonWriter& out) {
    const auto condition = [&](const char* name) {
      std::string wanted = *word;
      out.field(name, wanted);
      return wanted;
    };
    if (maybe()) expected &= condition("exchange") == exchange;
    if (maybe()) expected &= condition("routing_key") == key;
    if (maybe()) out.object("headers", [&] { expected &= condition("h") == header; });
    if (maybe()) {
      const std::string searched = body + " " + key + " " + header;
      expected &= searched.find(condition("contains")) != std::string::npos;
    }
    if (maybe()) {
      out.field("ids", JsonWriter::Raw{"[1,3]"});
      expected &= id != 2;
    }
  });
  RC_ASSERT(MessageFilter(JsonFields::parse(json)).matches(entry) == expected);
}

TEST(MessageFilter, RefusesWhatItWouldOtherwiseIgnore) {
  for (const char* json : {R"({"routing-key":"a"})", R"({"ids":3})", R"({"contains":3})"})
    EXPECT_THROW(MessageFilter{JsonFields::parse(json)}, std::invalid_argument) << json;
}

TEST(MessageFilter, IdsBoundTheSearch) {
  const MessageFilter some(JsonFields::parse(R"({"ids":[9,4,9]})"));
  EXPECT_EQ(some.most(), 2U);
  EXPECT_EQ(some.least_id(), 4U);
  EXPECT_EQ(MessageFilter(JsonFields::parse(R"({"ids":[-1,4]})")).least_id(), 0U);
  EXPECT_EQ(MessageFilter(JsonFields::parse(R"({"ids":[]})")).most(), 0U);
}

TEST(MessageFilter, FindsTheLatestAndTheFirstDeathAmongMalformedEntries) {
  const JsonFields headers = JsonFields::parse(R"({"x-first-death-queue":"work","x-death":[7,
      {"queue":"retry","reason":"expired"},
      {"queue":"work","reason":"rejected","exchange":"jobs","routing-keys":["a","b"]}]})");
  const queue::Entry entry = entry_to_filter(1, "", "", headers.all().bytes(), "");
  const auto matches = [&](const char* json) {
    return MessageFilter(JsonFields::parse(json)).matches(entry);
  };
  EXPECT_TRUE(matches(R"({"died_in":"retry","reason":"expired"})"));
  EXPECT_FALSE(matches(R"({"died_in":"work"})"));
  EXPECT_FALSE(matches(R"({"reason":"rejected"})"));
  const RecordedDeath first = find_death(*entry.message, /*first=*/true).value();
  EXPECT_EQ(first.exchange, "jobs");
  EXPECT_EQ(first.routing_key, "a");
}

}  // namespace
}  // namespace leveret::server::message_filter_test
