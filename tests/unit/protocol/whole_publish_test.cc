#include "protocol/whole_publish.h"

#include <gtest/gtest.h>
#include <optional>
#include <rapidcheck/gtest.h>
#include <string>
#include <vector>

#include "protocol/frame_parser.h"
#include "protocol/properties.h"
#include "tests/unit/protocol/bytes.h"

namespace leveret::protocol::whole_publish_test {
namespace {

constexpr std::uint32_t kFrameMax = 4096;

std::string publish_frame(std::uint16_t channel, std::string_view exchange, std::string_view key) {
  BasicPublish publish;
  publish.exchange = exchange;
  publish.routing_key = key;
  return test::method(channel, publish);
}

std::string whole(std::uint16_t channel, std::string_view body) {
  std::string bytes =
      publish_frame(channel, "ex", "key") + test::content_header(channel, body.size());
  if (!body.empty()) bytes += test::body(channel, body);
  return bytes;
}

bool cut(std::string_view input) {
  WholePublish publish;
  return cut_whole_publish(input, kFrameMax, &publish);
}

// The same found out frame by frame.
struct Found {
  std::string args, content, properties, body;
};
std::optional<Found> frame_by_frame(std::string_view input) {
  FrameParser parser;
  parser.set_frame_max(kFrameMax);
  std::vector<Frame> frames;
  std::size_t used = 0;
  std::size_t method_bytes = 0;
  const auto next = [&](FrameType type) {
    Frame frame;
    AmqpError error;
    const auto result = parser.next(input.substr(used), &frame, &error);
    if (result.status != FrameParser::Status::kFrame) return false;
    if (frame.type != static_cast<std::uint8_t>(type)) return false;
    if (!frames.empty() && frames.front().channel != frame.channel) return false;
    used += result.consumed;
    frames.push_back(frame);
    return true;
  };
  if (!next(FrameType::kMethod)) return std::nullopt;
  method_bytes = used;
  const std::string_view method = frames[0].payload;
  if (!method.starts_with(std::string_view("\0\x3C\0\x28", 4)) || method.size() < 9) {
    return std::nullopt;
  }
  if (!next(FrameType::kHeader)) return std::nullopt;
  const auto header = parse_content_header(frames[1].payload);
  if (!header || header->class_id != 60 || header->weight != 0) return std::nullopt;
  std::string body;
  if (header->body_size > 0) {
    if (!next(FrameType::kBody)) return std::nullopt;
    body = frames[2].payload;
    if (body.size() != header->body_size) return std::nullopt;
  }
  return Found{std::string(method.substr(4)),
               std::string(input.substr(method_bytes, used - method_bytes)),
               std::string(header->properties), body};
}

TEST(WholePublish, IsCutWithItsParts) {
  const std::string input = whole(7, "hello") + "rest";
  WholePublish publish;
  ASSERT_TRUE(cut_whole_publish(input, kFrameMax, &publish));
  EXPECT_EQ(publish.channel, ChannelId(7));
  EXPECT_EQ(publish.bytes, input.size() - 4);
  EXPECT_EQ(publish.body, "hello");
  EXPECT_EQ(publish.properties, std::string_view("\0\0", 2));
  EXPECT_EQ(publish.args, std::string_view("\0\0\2ex\3key\0", 10));
  EXPECT_EQ(publish.content, test::content_header(7, 5) + test::body(7, "hello"));
  EXPECT_EQ(publish.header_size, test::content_header(7, 5).size());
}

TEST(WholePublish, AnEmptyBodyHasNoFrame) {
  const std::string input = whole(1, "") + whole(1, "next");
  WholePublish publish;
  ASSERT_TRUE(cut_whole_publish(input, kFrameMax, &publish));
  EXPECT_EQ(publish.bytes, whole(1, "").size());
  EXPECT_TRUE(publish.body.empty());
}

TEST(WholePublish, ABodyInTwoFramesIsNone) {
  EXPECT_FALSE(cut(publish_frame(1, "", "q") + test::content_header(1, 4) + test::body(1, "ab") +
                   test::body(1, "cd")));
}

TEST(WholePublish, FramesOfOtherChannelsInBetweenAreNone) {
  EXPECT_FALSE(cut(publish_frame(1, "", "q") + test::content_header(2, 1) + test::body(1, "a")));
  EXPECT_FALSE(cut(publish_frame(1, "", "q") + test::content_header(1, 1) + test::body(2, "a")));
}

TEST(WholePublish, AFrameAboveTheMaximumIsNone) {
  EXPECT_TRUE(cut(whole(1, std::string(kFrameMax, 'x'))));
  EXPECT_FALSE(cut(whole(1, std::string(kFrameMax + 1, 'x'))));
}

TEST(WholePublish, OtherMethodsAreNone) {
  EXPECT_FALSE(cut(test::method(1, BasicAck{}) + whole(1, "x")));
}

RC_GTEST_PROP(WholePublishProperty, WhateverComesIsCutAsFrameByFrame, ()) {
  std::string input =
      whole(*rc::gen::inRange<std::uint16_t>(0, 3), *rc::gen::arbitrary<std::string>());
  input += *rc::gen::arbitrary<std::string>();
  const auto changes = *rc::gen::container<std::vector<std::pair<std::size_t, char>>>(
      rc::gen::pair(rc::gen::inRange<std::size_t>(0, input.size()), rc::gen::arbitrary<char>()));
  // Few enough that some stay whole.
  for (std::size_t i = 0; i < changes.size() && i < 2; ++i)
    input[changes[i].first] = changes[i].second;
  input.resize(input.size() - *rc::gen::element<std::size_t>(0, 0, 0, 1, input.size() / 2));
  WholePublish publish;
  const bool is_whole = cut_whole_publish(input, kFrameMax, &publish);
  const auto expected = frame_by_frame(input);
  RC_ASSERT(is_whole == expected.has_value());
  if (!is_whole) return;
  RC_ASSERT(publish.args == expected->args);
  RC_ASSERT(publish.content == expected->content);
  RC_ASSERT(publish.properties == expected->properties);
  RC_ASSERT(publish.body == expected->body);
  RC_ASSERT(publish.bytes == publish.args.size() + 4 + kFrameOverhead + publish.content.size());
}

}  // namespace
}  // namespace leveret::protocol::whole_publish_test
