#include <gtest/gtest.h>
#include <string>
#include <vector>

#include "tests/unit/queue/page_disk.h"
#include "tests/unit/queue/script.h"

namespace leveret::queue::test::returned_pages_test {
namespace {

constexpr std::uint64_t kMessages = 100;

// A queue without consumers whose messages all have been delivered and are unacked.
class ReturnedPages : public testing::Test {
 protected:
  ReturnedPages() {
    for (std::uint64_t i = 0; i < kMessages; ++i) {
      queue_.publish(make_message("m", {.size = 100}), 0, &effects_);
    }
    page_out();
    for (std::uint64_t seq = 1; seq <= kMessages; ++seq) EXPECT_EQ(get().seq, MessageSeq(seq));
  }

  static QueueOptions options() {
    QueueOptions options;
    options.page_sizes = {.page_bytes = 2000, .keep_bytes = 1000};
    return options;
  }
  void serve() {
    for (const Effect& effect : effects_) disk_.note(effect);
    effects_.clear();
    disk_.finish_writes(/*fail=*/false, &effects_);
  }
  std::uint64_t page_out() {
    const std::uint64_t taken = queue_.storage().page_out(1 << 20, &effects_);
    serve();
    return taken;
  }
  Got get() {
    while (!queue_.ready_to_get(0, &effects_)) {
      serve();
      disk_.finish_read(0, &effects_);
    }
    return *queue_.get(/*no_ack=*/false, 0, &effects_);
  }
  void give_back(std::uint64_t first, std::uint64_t last) {
    std::vector<MessageSeq> seqs;
    for (std::uint64_t seq = first; seq <= last; ++seq) seqs.emplace_back(seq);
    queue_.requeue(seqs, ReturnKind::kFailed, 0, &effects_);
  }

  MessageQueue queue_{options(), 0};
  PageDisk disk_{queue_};
  Effects effects_;
};

TEST_F(ReturnedPages, WhatADeadConsumerHeldLeavesMemoryAndComesBackAsItWas) {
  queue_.undeliver(MessageSeq(kMessages));
  give_back(1, kMessages - 1);
  page_out();
  EXPECT_GT(queue_.counts().paged, kMessages - 10);
  for (std::uint64_t seq = 1; seq <= kMessages; ++seq) {
    const Got got = get();
    EXPECT_EQ(got.seq, MessageSeq(seq));
    EXPECT_EQ(got.redelivered, seq != kMessages);
    EXPECT_EQ(got.delivery_count, seq != kMessages ? 1u : 0u);
  }
}

TEST_F(ReturnedPages, AMessageThatComesBackLaterFindsItsPlaceBeforeThem) {
  give_back(1, 49);
  give_back(51, kMessages);
  page_out();
  EXPECT_GT(queue_.counts().paged, 40u);
  give_back(50, 50);
  for (std::uint64_t seq = 1; seq <= kMessages; ++seq) EXPECT_EQ(get().seq, MessageSeq(seq));
}

TEST_F(ReturnedPages, StayBeforeAMessageThatIsStillOut) {
  give_back(1, kMessages - 1);
  EXPECT_EQ(page_out(), 0u) << "the last one may come back at any time";
  give_back(kMessages, kMessages);
  EXPECT_GT(page_out(), kMessages * 100 / 2);
}

}  // namespace
}  // namespace leveret::queue::test::returned_pages_test
