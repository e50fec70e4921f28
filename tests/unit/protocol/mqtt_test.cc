#include <algorithm>
#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>
#include <set>
#include <string>
#include <vector>

#include "protocol/mqtt/decoder.h"
#include "protocol/mqtt/encoder.h"
#include "protocol/mqtt/filter_tree.h"
#include "protocol/mqtt/in_flight.h"
#include "protocol/mqtt/topic_keys.h"
#include "protocol/mqtt/topics.h"
#include "tests/unit/protocol/bytes.h"

namespace leveret::protocol::mqtt::mqtt_test {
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

RC_GTEST_PROP(MqttFilterTree, FindsWhatAComparisonWithEveryFilterFinds, ()) {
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
  FilterTree<Item> tree('/');
  for (Item& item : items) tree.add(item.levels, &item);
  for (std::size_t gone = items.size() / 2; gone > 0; --gone) {
    tree.remove(items.back().levels, &items.back());
    items.pop_back();
  }
  const std::string topic = draw({"", "a", "a!", "ab"});
  tree.match(topic, [](Item& item) { ++item.visits; });
  for (const Item& item : items) RC_ASSERT(item.visits == int{levels_match(item.levels, topic)});
  for (Item& item : items) tree.remove(item.levels, &item);
  RC_ASSERT(tree.empty());
}

TEST(MqttTopics, SparkplugChangesOnlyTheDotOfACompleteNamespace) {
  std::string scratch;
  EXPECT_EQ(key_of_topic("spBv1.0/a.b", true, &scratch), "spBv1___0.a.b");
  EXPECT_EQ(topic_of_key("spAv12___34.a___b", true, &scratch), "spAv12.34/a___b");
  for (const char* topic : {"spBv1.0", "spBv.0/a", "spBv1./a", "spCv1.0/a", "spBv1", "a/spBv1.0/"})
    EXPECT_EQ(key_of_topic(topic, true, &scratch).find('_'), std::string::npos) << topic;
  EXPECT_TRUE(is_key_of("spBv1___0.*", "spBv1.0/+"));
  for (const char* key : {"", "spBv1", "spBv1___", "spBv2___0.a", "spBv1___0.b", "spBv1.0/a"})
    EXPECT_FALSE(is_key_of(key, "spBv1.0/a")) << key;
}

TEST(MqttCodec, ASafeStringHasNoControlCharacterOrNoncharacterAtAnyPosition) {
  for (std::size_t size = 0; size < 18; ++size) {
    for (std::size_t at = 0; at <= size; ++at) {
      const auto is_safe_with = [&](const std::string& character) {
        return is_safe_string(std::string(size, 'a').insert(at, character));
      };
      for (int byte = 0; byte < 256; ++byte)
        ASSERT_EQ(is_safe_with(std::string(1, static_cast<char>(byte))), byte >= 32 && byte < 127);
      for (const char* bad : {"\xC2\x9F", "\xEF\xB7\x90", "\xEF\xBF\xBE", "\xF0\x9F\xBF\xBF"})
        ASSERT_FALSE(is_safe_with(bad));
      for (const char* good : {"\xC2\xA0", "\xEF\xB7\xB0", "\xEF\xBF\xBD", "\xF0\x9F\x90\x87"})
        ASSERT_TRUE(is_safe_with(good));
    }
  }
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
}  // namespace leveret::protocol::mqtt::mqtt_test
