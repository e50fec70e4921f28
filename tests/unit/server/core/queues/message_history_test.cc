#include "server/core/queues/publish/message_history.h"

#include <gtest/gtest.h>
#include <string>

namespace leveret::server::message_history_test {
namespace {

queue::MessageRef message(const std::string& body) {
  queue::Message::Parts parts;
  parts.properties = std::string_view("\0\0", 2);
  parts.body_size = body.size();
  return queue::Message::create(parts, body);
}

std::string bodies(const MessageHistory& history, std::uint64_t routes) {
  std::string text;
  for (const queue::MessageRef& found : history.before(routes)) text += found->body();
  return text;
}

TEST(MessageHistory, KeepsTheLastOnesOldestFirst) {
  MessageHistory history(3);
  EXPECT_EQ(bodies(history, 9), "");
  for (const char* body : {"a", "b", "c", "d", "e"}) history.add(message(body), 1);
  EXPECT_EQ(bodies(history, 9), "cde");
}

TEST(MessageHistory, LeavesOutWhatTookTheNewRoutes) {
  MessageHistory history(10);
  history.add(message("a"), 4);
  history.add(message("b"), 5);
  history.add(message("c"), 4);
  EXPECT_EQ(bodies(history, 5), "ac");
  EXPECT_EQ(bodies(history, 4), "");
}

}  // namespace
}  // namespace leveret::server::message_history_test
