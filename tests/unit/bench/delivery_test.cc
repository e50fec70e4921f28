#include "server/tools/bench/delivery.h"

#include <gtest/gtest.h>
#include <string>

#include "protocol/frame_encoder.h"
#include "protocol/methods.h"

namespace leveret::bench::delivery_test {
namespace {

using namespace protocol;

constexpr std::uint32_t kFrameMax = 4096;

std::string delivery(std::uint64_t tag, std::string_view body, bool redelivered = false) {
  Buffer out;
  BasicDeliver method;
  method.consumer_tag = "consumer";
  method.delivery_tag = tag;
  method.redelivered = redelivered;
  method.exchange = "exchange";
  method.routing_key = "key";
  write_method(out, ChannelId{1}, method);
  write_content_header(out, ChannelId{1}, body.size(), std::string_view("\x10\x00\x02", 3));
  write_body(out, ChannelId{1}, body, kFrameMax);
  return std::string(out.view());
}

TEST(CutDelivery, TakesOneOfTwo) {
  const std::string first = delivery(7, "first", true);
  const std::string both = first + delivery(8, "second");
  Delivery found;
  ASSERT_TRUE(cut_delivery(both, &found));
  EXPECT_EQ(found.tag, 7u);
  EXPECT_TRUE(found.redelivered);
  EXPECT_EQ(found.body, "first");
  EXPECT_EQ(found.bytes, first.size());
  ASSERT_TRUE(cut_delivery(std::string_view(both).substr(found.bytes), &found));
  EXPECT_EQ(found.tag, 8u);
  EXPECT_FALSE(found.redelivered);
  EXPECT_EQ(found.body, "second");
}

TEST(CutDelivery, TakesAnEmptyBodyWithoutABodyFrame) {
  const std::string bytes = delivery(1, "");
  Delivery found;
  found.body = "of an earlier one";
  ASSERT_TRUE(cut_delivery(bytes + delivery(2, "x"), &found));
  EXPECT_EQ(found.body, "");
  EXPECT_EQ(found.bytes, bytes.size());
}

TEST(CutDelivery, WaitsForTheLastByte) {
  for (const char* body : {"", "a body"}) {
    const std::string bytes = delivery(1, body);
    Delivery found;
    for (std::size_t size = 0; size < bytes.size(); ++size) {
      // A copy of its own, so that a sanitizer sees a read behind it.
      EXPECT_FALSE(cut_delivery(std::string(bytes, 0, size), &found)) << size;
    }
    EXPECT_TRUE(cut_delivery(bytes, &found));
  }
}

TEST(CutDelivery, LeavesABodyOfSeveralFramesToOthers) {
  Delivery found;
  EXPECT_FALSE(cut_delivery(delivery(1, std::string(2 * kFrameMax, 'b')), &found));
}

TEST(CutDelivery, LeavesOtherFramesToOthers) {
  Buffer out;
  write_method(out, ChannelId{1}, BasicAck{});
  write_content_header(out, ChannelId{1}, 0, std::string_view("\0\0", 2));
  Delivery found;
  EXPECT_FALSE(cut_delivery(out.view(), &found));
  Buffer heartbeats;
  for (int i = 0; i < 8; ++i) write_heartbeat(heartbeats);
  EXPECT_FALSE(cut_delivery(heartbeats.view(), &found));
}

TEST(CutDelivery, LeavesDamagedFramesToOthers) {
  const std::string good = delivery(1, "a body");
  Delivery found;
  for (std::size_t at = 0; at < good.size(); ++at) {
    for (const int bit : {0, 7}) {
      std::string bad = good;
      bad[at] = static_cast<char>(bad[at] ^ (1 << bit));
      // Whatever it says, it must not say more than there is.
      if (!cut_delivery(bad, &found)) continue;
      EXPECT_LE(found.bytes, bad.size());
    }
    if (static_cast<unsigned char>(good[at]) == 0xCE) {
      std::string bad = good;
      bad[at] = 'x';
      EXPECT_FALSE(cut_delivery(bad, &found));
    }
  }
}

}  // namespace
}  // namespace leveret::bench::delivery_test
