#include "queue/message/message_headers.h"

#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>
#include <string>
#include <vector>

#include "protocol/properties.h"

namespace leveret::queue::message_headers_test {
namespace {

using protocol::FieldTable;
using protocol::FieldTableBuilder;

MessageRef message_of(FieldTable headers) {
  protocol::BasicProperties properties;
  properties.headers = headers;
  properties.message_id = "id";
  const std::string encoded = protocol::encode_properties(properties);
  Message::Parts parts;
  parts.exchange = "ex";
  parts.routing_key = "key";
  parts.properties = encoded;
  parts.priority = 7;
  return Message::create(parts, "body");
}

// x-death with an entry for each count, and a header before and behind it.
std::string headers_with(const std::vector<std::int64_t>& counts, const std::string& other = "x") {
  std::string deaths;
  for (std::int64_t count : counts) {
    protocol::append_array_table(
        deaths,
        FieldTableBuilder().int64("count", count).string("queue", std::string(40, 'q')).take());
  }
  return FieldTableBuilder().string("a", other).array("x-death", deaths).string("b", "y").take();
}

std::size_t header_size(const Message& message) {
  return message.body_frame_at() - message.header_frame_at();
}

std::vector<std::int64_t> counts_in(const Message& message) {
  protocol::BasicProperties properties;
  protocol::parse_properties(message.properties(), &properties);
  std::vector<std::int64_t> counts;
  const auto deaths = properties.headers->find("x-death")->array();
  for (const auto& item : *deaths) {
    counts.push_back(*item.table()->find("count")->integer());
  }
  return counts;
}

RC_GTEST_PROP(MessageHeadersProperty, AsManyOfTheNewestDeathsStayAsTheFrameHolds, ()) {
  const auto counts = *rc::gen::container<std::vector<std::int64_t>>(rc::gen::inRange(0, 1000));
  const auto message = message_of(FieldTable(headers_with(counts)));
  const auto frame_max =
      static_cast<std::uint32_t>(*rc::gen::inRange<std::size_t>(50, header_size(*message) + 50));
  if (header_fits(*message, frame_max)) {
    RC_ASSERT(header_size(*message) <= frame_max);
    return;
  }
  const auto none = message_of(FieldTable(headers_with({})));
  const auto shorter = with_shorter_history(*message, frame_max);
  const auto bare =
      message_of(FieldTable(FieldTableBuilder().string("a", "x").string("b", "y").take()));
  RC_ASSERT((shorter == nullptr) == !header_fits(*bare, frame_max));
  if (shorter == nullptr) return;
  RC_ASSERT(header_fits(*shorter, frame_max));
  if (!header_fits(*none, frame_max)) {
    RC_ASSERT(shorter->properties() == bare->properties());
    return;
  }
  const auto kept = counts_in(*shorter);
  RC_ASSERT(kept == std::vector(counts.begin(), counts.begin() + std::ssize(kept)));
  const std::vector one_more(counts.begin(), counts.begin() + std::ssize(kept) + 1);
  RC_ASSERT(!header_fits(*message_of(FieldTable(headers_with(one_more))), frame_max));
  RC_ASSERT(shorter->body() == "body");
  RC_ASSERT(shorter->routing_key() == "key");
  RC_ASSERT(int{shorter->priority()} == 7);
}

TEST(MessageHeaders, OtherHeadersAreNeverLeftOut) {
  const auto message = message_of(FieldTable(headers_with({1, 2}, std::string(5000, 'x'))));
  EXPECT_EQ(with_shorter_history(*message, 4096), nullptr);
  const std::string without = FieldTableBuilder().string("a", std::string(5000, 'x')).take();
  EXPECT_EQ(with_shorter_history(*message_of(FieldTable(without)), 4096), nullptr);
}

TEST(MessageView, MissingHeadersAndOtherTypesGiveTheDefault) {
  const auto message =
      message_of(FieldTable(FieldTableBuilder().string("s", "text").int32("n", 7).bytes()));
  const FieldTable headers = headers_of(*message);
  EXPECT_EQ(headers.string_or("s"), "text");
  EXPECT_EQ(headers.string_or("n", "other"), "other");
  EXPECT_EQ(headers.integer_or("n", -1), 7);
  EXPECT_EQ(headers.integer_or("s", -1), -1);
  EXPECT_TRUE(headers.get("missing").is_void());
  EXPECT_TRUE(headers.get("s").entries().empty());
  EXPECT_TRUE(headers.get("s").items().bytes().empty());
}

TEST(MessageEditor, KeepsEveryByteThatIsNotEdited) {
  for (int present = 0; present < 8; ++present) {
    protocol::BasicProperties properties;
    if ((present & 1) != 0) properties.headers.emplace();
    if ((present & 2) != 0) properties.priority = 0;
    if ((present & 4) != 0) properties.reply_to = "";
    const auto message = create_message({"ex", "key", {}}, properties, "body");
    EXPECT_EQ(has_property(*message, Property::kHeaders), properties.headers.has_value());
    EXPECT_EQ(has_property(*message, Property::kPriority), properties.priority.has_value());
    EXPECT_EQ(has_property(*message, Property::kReplyTo), properties.reply_to.has_value());
    EXPECT_EQ(MessageEditor(*message).build()->image(), message->image());
  }
}

TEST(MessageEditor, ReplacesEveryHeaderOfANameAndDropsTheVerifiedSender) {
  FieldTableBuilder before;
  before.int32("a", 1).nothing("b").int32("a", 2);
  const auto message = with_verified_sender(*message_of(FieldTable(before.bytes())), "user");
  MessageEditor editor(*message);
  editor.replace_headers({"a"}).int32("a", 3);
  const auto copy = editor.build();
  EXPECT_EQ(headers_of(*copy).bytes(), FieldTableBuilder().nothing("b").int32("a", 3).bytes());
  EXPECT_EQ(MessageView(*copy).user_id, "user");
  EXPECT_FALSE(copy->has_verified_sender());
}

}  // namespace
}  // namespace leveret::queue::message_headers_test
