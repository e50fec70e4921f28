#include "queue/store/records/message_record.h"

#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

#include "store_words.h"

namespace leveret::queue::store::message_record_test {
namespace {

TEST(MessageRecord, IsReadBackWithAllItSays) {
  Message::Parts parts;
  parts.exchange = "exchange";
  parts.routing_key = "key";
  parts.properties = std::string_view("\0\0", 2);
  parts.persistent = true;
  parts.priority = 7;
  parts.expiration_ms = 5000;
  const MessageRef original = Message::create(parts, "body");
  std::string payload;
  append_message_record_start({.published_wall_ms = 123, .rewritten = true}, *original,
                              {{{1, 10}, 3, true}, {{2, 20}, 0, false}}, {{3, 30}}, &payload);
  payload.append(original->image());
  MessageRecord record;
  ASSERT_TRUE(parse_message_record(payload, &record));
  EXPECT_EQ(record.info.published_wall_ms, 123);
  EXPECT_TRUE(record.info.rewritten);
  ASSERT_EQ(record.targets.size(), 2u);
  EXPECT_EQ(record.targets[0].place, (QueueSeq{1, 10}));
  EXPECT_EQ(record.targets[0].delivery_count, 3u);
  EXPECT_TRUE(record.targets[0].delivered);
  EXPECT_FALSE(record.targets[1].delivered);
  ASSERT_EQ(record.settles.size(), 1u);
  EXPECT_EQ(record.settles[0], (QueueSeq{3, 30}));
  const MessageRef restored = restore_message(record);
  ASSERT_NE(restored, nullptr);
  EXPECT_EQ(restored->image(), original->image());
  EXPECT_EQ(restored->exchange(), "exchange");
  EXPECT_EQ(restored->routing_key(), "key");
  EXPECT_EQ(restored->body(), "body");
  EXPECT_EQ(restored->properties(), original->properties());
  EXPECT_TRUE(restored->persistent());
  EXPECT_EQ(restored->priority(), 7);
  EXPECT_EQ(restored->expiration_ms(), 5000);
}

TEST(MessageRecord, CutAnywhereIsNone) {
  const MessageRef original = message("body");
  std::string payload;
  append_message_record_start({}, *original, {{{1, 10}, 0, false}}, {}, &payload);
  payload.append(original->image());
  MessageRecord record;
  for (std::size_t size = 0; size < payload.size(); ++size) {
    EXPECT_FALSE(parse_message_record(payload.substr(0, size), &record)) << size;
  }
}

// What a restored message gives access to lies within it.
void touch(const Message& message) {
  std::size_t sum = 0;
  for (std::string_view part : {message.exchange(), message.routing_key(), message.properties(),
                                message.before_body(), message.body(), message.after_body()}) {
    for (char c : part) sum += static_cast<unsigned char>(c);
  }
  EXPECT_LE(message.body_frame_at(), message.image().size());
  EXPECT_LT(message.header_frame_at(), message.image().size());
  EXPECT_GE(sum, 0u);
}

TEST(MessageRestore, HostileImageIsNoneOrWithinItsBounds) {
  const std::string image(message("some body")->image());
  for (std::size_t at = 0; at < image.size(); ++at) {
    for (int value : {0, 1, 0x7F, 0x80, 0xFF}) {
      std::string bytes = image;
      bytes[at] = static_cast<char>(value);
      if (const MessageRef restored = Message::restore(bytes, true, 0, -1)) touch(*restored);
    }
    EXPECT_EQ(Message::restore(std::string_view(image).substr(0, at), true, 0, -1), nullptr) << at;
  }
  EXPECT_EQ(Message::restore(image + "x", true, 0, -1), nullptr);
}

RC_GTEST_PROP(MessageRestore, RandomBytesAreNoneOrWithinTheirBounds, (const std::string& bytes)) {
  if (const MessageRef restored = Message::restore(bytes, true, 0, -1)) touch(*restored);
}

}  // namespace
}  // namespace leveret::queue::store::message_record_test
