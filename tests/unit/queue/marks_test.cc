#include <gtest/gtest.h>

#include "queue/message_queue.h"
#include "tests/unit/queue/script.h"

// Delivery marks: what may have been delivered is known to the store before it is.
namespace leveret::queue::marks_test {
namespace {

using test::make_message;

class MarksTest : public testing::Test {
 protected:
  void publish() { queue_.publish(make_message("m", {.persistent = true}), 0, &effects_); }
  ConsumerId consume() {
    const ConsumerId id = queue_.add_consumer({}, 0);
    queue_.pump(0, 100, &effects_);
    return id;
  }
  // What was asked since the last time: "append 1", "mark 1", "deliver 1", with "!" for an append
  // that carries its mark.
  std::string asked() {
    std::string words;
    for (const Effect& effect : effects_) {
      std::string word;
      const std::uint64_t seq = effect.seq.value;
      if (effect.kind == Effect::Kind::kAppend) word = effect.redelivered ? "append! " : "append ";
      if (effect.kind == Effect::Kind::kDeliver) word = "deliver ";
      if (effect.kind == Effect::Kind::kMark) {
        word = "mark ";
        mark_ = effect.count;
      }
      words +=
          (words.empty() ? "" : ", ") + word + (seq == kEverything ? "all" : std::to_string(seq));
    }
    effects_.clear();
    return words;
  }
  void marked() {
    queue_.mark().note_durable(mark_);
    queue_.pump(0, 100, &effects_);
  }

  const std::uint32_t file_ = 1;
  MessageQueue queue_{{.durable = true,
                       .auto_delete = false,
                       .settings = {},
                       .journal_file = &file_,
                       .page_sizes = {}},
                      0};
  Effects effects_;
  std::uint32_t mark_ = 0;
};

TEST_F(MarksTest, BacklogIsDeliveredOnceTheMarkIsDurable) {
  publish();
  EXPECT_EQ(asked(), "append 1");
  consume();
  EXPECT_EQ(asked(), "mark all");
  marked();
  EXPECT_EQ(asked(), "deliver 1");
}

TEST_F(MarksTest, MessageForAWaitingConsumerCarriesItsMarkUntilThatIsDurable) {
  consume();
  publish();
  EXPECT_EQ(asked(), "mark all, append! 1, deliver 1");
  publish();
  EXPECT_EQ(asked(), "append! 2, deliver 2");
  marked();
  publish();
  EXPECT_EQ(asked(), "append 3, deliver 3");
}

TEST_F(MarksTest, LastConsumerTakesTheMarkBackToWhatWasDelivered) {
  const ConsumerId consumer = consume();
  publish();
  asked();
  marked();
  queue_.remove_consumer(consumer, 0, &effects_);
  EXPECT_EQ(asked(), "mark 1");
  publish();
  EXPECT_EQ(asked(), "append 2");
  consume();
  EXPECT_EQ(asked(), "mark all");
}

TEST_F(MarksTest, OlderMarkThatBecomesDurableDoesNotStandForANewerOne) {
  publish();
  const ConsumerId consumer = consume();
  EXPECT_EQ(asked(), "append 1, mark all");
  const std::uint32_t first = mark_;
  queue_.remove_consumer(consumer, 0, &effects_);
  EXPECT_EQ(asked(), "mark 0");
  consume();
  EXPECT_EQ(asked(), "mark all");
  queue_.mark().note_durable(first);
  queue_.pump(0, 100, &effects_);
  EXPECT_EQ(asked(), "");
  marked();
  EXPECT_EQ(asked(), "deliver 1");
}

TEST_F(MarksTest, GetMarksAheadSoThatTheNextNeedNotWait) {
  publish();
  EXPECT_FALSE(queue_.ready_to_get(0, &effects_));
  asked();
  marked();
  EXPECT_TRUE(queue_.ready_to_get(0, &effects_));
  queue_.get(false, 0, &effects_);
  publish();
  asked();
  EXPECT_TRUE(queue_.ready_to_get(0, &effects_));
  EXPECT_EQ(asked(), "");
}

TEST_F(MarksTest, TransientMessageNeedsNone) {
  queue_.publish(make_message("m"), 0, &effects_);
  consume();
  EXPECT_EQ(asked(), "deliver 1");
}

TEST_F(MarksTest, RestoredMessagesUpToTheMarkAreRedelivered) {
  RestoredQueue restored;
  restored.last_seq = 2;
  restored.delivered_up_to = 1;
  for (std::uint64_t seq : {1u, 2u}) {
    Entry& entry = restored.entries.emplace_back();
    entry.seq = MessageSeq(seq);
    entry.message = make_message("m", {.persistent = true});
    entry.journal_file = 1;
  }
  queue_.restore(std::move(restored), &effects_);
  EXPECT_TRUE(queue_.ready_to_get(0, &effects_));
  const auto first = queue_.get(false, 0, &effects_);
  ASSERT_TRUE(first);
  EXPECT_TRUE(first->redelivered);
  EXPECT_FALSE(queue_.ready_to_get(0, &effects_));
  asked();
  marked();
  const auto second = queue_.get(false, 0, &effects_);
  ASSERT_TRUE(second);
  EXPECT_FALSE(second->redelivered);
}

}  // namespace
}  // namespace leveret::queue::marks_test
