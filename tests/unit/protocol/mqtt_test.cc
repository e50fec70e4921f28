#include <algorithm>
#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>
#include <set>
#include <string>
#include <vector>

#include "protocol/mqtt/decoder.h"
#include "protocol/mqtt/encoder.h"
#include "protocol/mqtt/filter_search.h"
#include "protocol/mqtt/in_flight.h"
#include "protocol/mqtt/topics.h"
#include "tests/unit/protocol/bytes.h"

namespace leveret::protocol::mqtt {
namespace {

using test::bytes;
using Levels = std::vector<std::string>;

std::string joined(const Levels& levels) {
  std::string text;
  for (const std::string& level : levels) text += level + "/";
  return text.substr(0, text.size() - 1);
}

Levels any_levels(const Levels& choices) {
  Levels levels(*rc::gen::inRange<std::size_t>(1, 5));
  for (std::string& level : levels)
    level = choices[*rc::gen::inRange<std::size_t>(0, choices.size())];
  return levels;
}

bool naive_match(const Levels& filter, const Levels& topic) {
  for (std::size_t i = 0; i < filter.size(); ++i) {
    if (filter[i] == "#") return true;
    if (i == topic.size() || (filter[i] != "+" && filter[i] != topic[i])) return false;
  }
  return filter.size() == topic.size();
}

RC_GTEST_PROP(MqttTopics, FiltersAgreeWithAComparisonOfLevels, ()) {
  for (int round = 0; round < 20; ++round) {
    const Levels filter = any_levels({"", "a", "ab", "+", "+", "#", "a+", "#b"});
    bool is_valid = !joined(filter).empty();
    for (std::size_t i = 0; i < filter.size(); ++i) {
      is_valid &= filter[i] != "a+" && filter[i] != "#b";
      is_valid &= filter[i] != "#" || i + 1 == filter.size();
    }
    RC_ASSERT(is_valid_filter(joined(filter)) == is_valid);
    const Levels topic = any_levels({"", "a", "ab"});
    if (is_valid)
      RC_ASSERT(levels_match(joined(filter), joined(topic)) == naive_match(filter, topic));
  }
}

TEST(MqttTopics, ASharedFilterNeedsAGroupAndAFilter) {
  EXPECT_TRUE(is_valid_filter("$share/g/a/#"));
  for (const char* filter : {"$share/", "$share/g", "$share/g/", "$share//a", "$share/+/a"})
    EXPECT_FALSE(is_valid_filter(filter)) << filter;
}

RC_GTEST_PROP(MqttCodec, APublishComesBackAndNoPrefixIsComplete, (bool retain, bool is_five)) {
  const Version version = is_five ? Version::k5 : Version::k311;
  const std::string topic = "t/" + joined(any_levels({"", "a", "\xC3\xA9"}));
  const std::string payload(*rc::gen::element<std::size_t>(0, 1, 110, 120, 16370, 16384), 'x');
  std::string properties;
  append_property(&properties, {PropertyId::kUserProperty, 0, "name", topic});
  append_property(&properties, {PropertyId::kMessageExpiry, *rc::gen::arbitrary<std::uint32_t>()});
  Publish sent{.topic = topic, .payload = payload, .properties = properties, .retain = retain};
  sent.qos = static_cast<std::uint8_t>(*rc::gen::inRange(0, 3));
  if (sent.qos > 0) sent.id = static_cast<std::uint16_t>(*rc::gen::inRange(1, 65536));
  Buffer out;
  write_publish_header(out, version, sent);
  out.append(payload);
  RC_ASSERT(out.size() == publish_size(version, sent));
  const std::size_t cut = *rc::gen::inRange<std::size_t>(0, out.size());
  const bool is_incomplete =
      peek_frame(out.view().substr(0, cut)).status < Frame::Status::kComplete;
  RC_ASSERT(is_incomplete);
  Publish got;
  const bool is_same = !decode_publish(peek_frame(out.view()), version, &got) &&
                       got.topic == topic && got.payload == payload && got.qos == sent.qos &&
                       got.id == sent.id && got.retain == retain &&
                       got.properties == (is_five ? properties : std::string());
  RC_ASSERT(is_same);
}

TEST(MqttCodec, NamesWhatIsWrongWithAPublish) {
  const auto reason_of = [](const std::string& packet) {
    Publish publish;
    return decode_publish(peek_frame(packet), Version::k5, &publish).reason;
  };
  EXPECT_EQ(reason_of(bytes("\x30\4\0\1t\0")), Reason::kSuccess);
  EXPECT_EQ(reason_of(bytes("\x38\4\0\1t\0")), Reason::kMalformedPacket);  // DUP with QoS 0
  EXPECT_EQ(reason_of(bytes("\x30\4\0\1\0\0")), Reason::kMalformedPacket);
  EXPECT_EQ(reason_of(bytes("\x30\4\0\1t\1")), Reason::kMalformedPacket);
  EXPECT_EQ(reason_of(bytes("\x30\4\0\1+\0")), Reason::kTopicNameInvalid);
  EXPECT_EQ(reason_of(bytes("\x32\6\0\1t\0\0\0")), Reason::kProtocolError);
  EXPECT_EQ(reason_of(bytes("\x30\x08\0\1t\4\1\1\1\1")), Reason::kProtocolError);
  EXPECT_EQ(reason_of(bytes("\x30\6\0\1t\2\x0B\1")), Reason::kProtocolError);
  EXPECT_EQ(reason_of(bytes("\x30\7\0\1t\3\x23\0\0")), Reason::kTopicAliasInvalid);
}

RC_GTEST_PROP(MqttFilterSearch, FindsWhatAComparisonWithEveryFilterFinds, ()) {
  struct Item {
    std::string levels;
    int visits = 0;
  };
  const auto draw = [](const std::vector<std::string>& words) {
    std::string text = *rc::gen::elementOf(words);
    for (int more = *rc::gen::inRange(0, 4); more > 0 && !text.ends_with('#'); --more)
      text += "/" + *rc::gen::elementOf(words);
    return text.empty() ? "a" : text;
  };
  std::vector<Item> items(*rc::gen::inRange<std::size_t>(0, 150));
  for (Item& item : items) item.levels = draw({"", "a", "a!", "ab", "+", "#"});
  std::ranges::sort(items, {}, &Item::levels);
  const std::string topic = draw({"", "a", "a!", "ab"});
  visit_matching(std::span(items), topic, '/', [](Item& item) { ++item.visits; });
  for (const Item& item : items) RC_ASSERT(item.visits == int{levels_match(item.levels, topic)});
}

RC_GTEST_PROP(MqttInFlight, NeverGivesOutAnIdThatIsInUse, ()) {
  InFlight flights;
  std::set<std::uint16_t> used;
  for (int step = 0; step < 40; ++step) {
    if (!used.empty() && *rc::gen::inRange(0, 4) == 0) {
      flights.remove(used.extract(used.begin()).value());
      continue;
    }
    // Many of these seqs derive the same id.
    const auto place = *rc::gen::inRange<std::uint16_t>(1, 6);
    const MessageSeq seq(place + InFlight::kMax * *rc::gen::inRange<std::size_t>(0, 3));
    const bool derive = *rc::gen::arbitrary<bool>();
    const std::uint16_t id = flights.add({.seq = seq}, derive);
    const bool is_expected = derive && !used.contains(place) ? id == place : id > InFlight::kMax;
    RC_ASSERT(is_expected);
    RC_ASSERT(used.insert(id).second);
    RC_ASSERT(flights.active() == used.size());
  }
}

TEST(MqttInFlight, SkipsAReservedIdWhenTheIdsWrap) {
  InFlight flights;
  flights.put(32768, {.step = InFlight::Step::kReserved});
  EXPECT_EQ(flights.active(), 0U);
  for (int i = 0; i < 33000; ++i) {
    const std::uint16_t id = flights.add({}, /*derive=*/false);
    ASSERT_GT(id, 32768);
    flights.remove(id);
  }
}

}  // namespace
}  // namespace leveret::protocol::mqtt
