#include "server/core/queues/publish/delayed_message.h"

#include <gtest/gtest.h>
#include <limits>
#include <string>

#include "protocol/field_table.h"
#include "protocol/properties.h"

namespace leveret::server::delayed_message_test {
namespace {

using protocol::FieldTable;
using protocol::FieldTableBuilder;

// The headers with which a message that had these goes on.
std::string after(const std::string& headers) {
  protocol::BasicProperties properties;
  properties.headers = FieldTable(headers);
  const std::string encoded = protocol::encode_properties(properties);
  queue::Message::Parts parts;
  parts.exchange = "x";
  parts.properties = encoded;
  parts.body_size = 1;
  return resume(*queue::Message::create(parts, "m")).headers;
}

TEST(DelayedMessage, GoesOnWithItsDelayNegatedAsAnInteger) {
  const std::string expected = FieldTableBuilder().int32("x-delay", -7).take();
  EXPECT_EQ(after(FieldTableBuilder().int64("x-delay", 7).take()), expected);
  EXPECT_EQ(after(FieldTableBuilder().string("x-delay", "7").take()), expected);
  EXPECT_EQ(after(FieldTableBuilder().real("x-delay", 7.9).take()), expected);
  EXPECT_EQ(after(FieldTableBuilder().int64("x-delay", 3000000000).take()),
            FieldTableBuilder().int64("x-delay", -3000000000).take());
}

TEST(DelayedMessage, KeepsAHeaderOfThatNameThatIsNoDelay) {
  const auto twice = [](std::int64_t second) {
    return FieldTableBuilder().int64("x-delay", second).take();
  };
  constexpr std::int64_t kLeast = std::numeric_limits<std::int64_t>::min();
  EXPECT_EQ(after(FieldTableBuilder().int32("x-delay", 7).take() + twice(kLeast)),
            FieldTableBuilder().int32("x-delay", -7).take() + twice(kLeast));
}

}  // namespace
}  // namespace leveret::server::delayed_message_test
