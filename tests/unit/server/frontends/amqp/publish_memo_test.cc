#include "server/frontends/amqp/publish_memo.h"

#include <gtest/gtest.h>
#include <string>

namespace leveret::server::publish_memo_test {
namespace {

constexpr RouteVersions kVersions{1, 1};
const std::string kArgs("\0\0\2ex\3key\0", 10);
const std::string kPersistent("\x10\0\2", 3);

queue::MessageRef message() {
  queue::Message::Parts parts;
  parts.exchange = "ex";
  parts.routing_key = "key";
  parts.properties = kPersistent;
  parts.persistent = true;
  parts.priority = 3;
  parts.expiration_ms = 50;
  return queue::Message::create(parts, "body");
}

TEST(PublishMemo, MatchesTheSamePublishAgain) {
  PublishMemo memo;
  EXPECT_FALSE(memo.matches(kArgs, kPersistent, kVersions));
  memo.put(*message(), false, kVersions, {{5, 1, 0}});
  EXPECT_TRUE(memo.matches(kArgs, kPersistent, kVersions));
  const auto parts = memo.parts();
  EXPECT_EQ(parts.exchange, "ex");
  EXPECT_EQ(parts.routing_key, "key");
  EXPECT_EQ(parts.properties, kPersistent);
  EXPECT_TRUE(parts.persistent);
  EXPECT_EQ(parts.priority, 3);
  EXPECT_EQ(parts.expiration_ms, 50);
  ASSERT_EQ(memo.queues().size(), 1u);
  EXPECT_EQ(memo.queues().front(), (QueueId{5, 1, 0}));
}

TEST(PublishMemo, AnyDifferenceIsAnotherPublish) {
  PublishMemo memo;
  memo.put(*message(), false, kVersions, {{5, 1, 0}});
  EXPECT_FALSE(memo.matches(kArgs, kPersistent, {2, 1}));
  EXPECT_FALSE(memo.matches(kArgs, kPersistent, {1, 2}));
  EXPECT_FALSE(memo.matches(kArgs, std::string(2, '\0'), kVersions));
  std::string mandatory = kArgs;
  mandatory.back() = '\1';
  EXPECT_FALSE(memo.matches(mandatory, kPersistent, kVersions));
  EXPECT_FALSE(memo.matches(std::string("\0\0\2ex\3kez\0", 10), kPersistent, kVersions));
}

TEST(PublishMemo, TheLastOnePutCounts) {
  PublishMemo memo;
  memo.put(*message(), false, kVersions, {{5, 1, 0}});
  memo.put(*message(), true, {2, 1}, {{6, 1, 0}, {7, 1, 0}});
  EXPECT_FALSE(memo.matches(kArgs, kPersistent, kVersions));
  std::string mandatory = kArgs;
  mandatory.back() = '\1';
  EXPECT_TRUE(memo.matches(mandatory, kPersistent, {2, 1}));
  EXPECT_EQ(memo.queues().size(), 2u);
}

}  // namespace
}  // namespace leveret::server::publish_memo_test
