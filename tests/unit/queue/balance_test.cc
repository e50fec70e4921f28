#include <gtest/gtest.h>
#include <utility>
#include <vector>

#include "tests/unit/queue/script.h"

// The other tests of this folder check that the balance holds. These plant errors.
namespace leveret::queue::test::balance_test {
namespace {

// Recovers a queue whose only page has the seqs 1 and 2, and claims these figures.
void restore_page_with(MessageQueue& queue, std::uint64_t count, std::uint64_t body_bytes) {
  RestoredQueue restored;
  restored.last_seq = 2;
  Page& page = restored.pages.emplace_back();
  page.alive = page.appended = SeqSet(1, 2, {0b11});
  page.count = count;
  page.body_bytes = body_bytes;
  page.stored = page.top_level = true;
  Effects effects;
  queue.restore(std::move(restored), &effects);
}

TEST(Balance, FindsAWrongMessageCount) {
  MessageQueue queue({.durable = true, .settings = {}}, 0);
  restore_page_with(queue, 3, 30);
  EXPECT_EQ(queue.check_balance(),
            "paged messages are counted as 3 with 30 bytes, but a recount finds 2 with 30 bytes");
}

TEST(Balance, FindsAWrongByteCountOnTheDisk) {
  MessageQueue queue({.durable = true, .settings = {}}, 0);
  restore_page_with(queue, 2, 31);
  const std::vector<LoadedMessage> page{{MessageSeq(1), make_message("a", {.size = 10})},
                                        {MessageSeq(2), make_message("b", {.size = 20})}};
  EXPECT_EQ(
      check_page(queue.pages().find_page(1), page),
      "the messages of a page are counted as 2 with 31 bytes, but a recount finds 2 with 30 bytes");
}

}  // namespace
}  // namespace leveret::queue::test::balance_test
