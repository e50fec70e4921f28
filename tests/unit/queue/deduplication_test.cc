#include <algorithm>
#include <array>
#include <functional>
#include <gtest/gtest.h>
#include <map>
#include <rapidcheck/gtest.h>
#include <string>
#include <vector>

#include "queue/message_queue.h"
#include "tests/unit/queue/page_disk.h"
#include "tests/unit/queue/script.h"

// Queues with x-message-deduplication.
namespace leveret::queue::test::deduplication_test {
namespace {

using Result = PublishResult;

MessageRef message_with(std::string_view value, bool persistent = false,
                        std::int64_t expiration_ms = -1) {
  Content content;
  content.persistent = persistent;
  content.expiration_ms = expiration_ms;
  content.deduplication_value = value;
  return make_message("m", content);
}

QueueOptions deduplicating() {
  QueueOptions options;
  options.settings.deduplicates = true;
  return options;
}

class DeduplicatingQueue : public ::testing::Test {
 protected:
  Result publish(std::string_view value, std::int64_t expiration_ms = -1) {
    return queue.publish(message_with(value, false, expiration_ms), now, &effects);
  }
  MessageSeq take() { return queue.get(false, now, &effects)->seq; }
  // Whether the queue has a message with that value, as a publisher finds out.
  bool holds(std::string_view value) {
    const std::uint64_t before = queue.counts().ready;
    const bool duplicate = publish(value) == Result::kDuplicate;
    EXPECT_EQ(queue.counts().ready, before + (duplicate ? 0 : 1));
    return duplicate;
  }
  void apply(const std::function<void(config::QueueSettings&)>& change) {
    config::QueueSettings settings = queue.settings();
    change(settings);
    queue.apply_settings(settings, now, &effects);
  }

  MonotonicMs now = 1000;
  MessageQueue queue{deduplicating(), 1000};
  Effects effects;
};

TEST_F(DeduplicatingQueue, TakesAValueOnceAndMessagesWithoutOneAlways) {
  EXPECT_EQ(publish("a"), Result::kAccepted);
  EXPECT_EQ(publish("a"), Result::kDuplicate);
  EXPECT_EQ(publish("b"), Result::kAccepted);
  EXPECT_EQ(publish(""), Result::kAccepted);
  EXPECT_EQ(publish(""), Result::kAccepted);
  EXPECT_EQ(queue.counts().ready, 4u);
  EXPECT_TRUE(effects.empty());
}

TEST_F(DeduplicatingQueue, AValueStaysWhileItsMessageIsUnacked) {
  publish("a");
  const MessageSeq seq = take();
  EXPECT_TRUE(holds("a"));
  queue.requeue(std::vector{seq}, ReturnKind::kFailed, 0, &effects);
  EXPECT_TRUE(holds("a"));
  queue.ack(take(), &effects);
  EXPECT_FALSE(holds("a"));
}

TEST_F(DeduplicatingQueue, RejectedGottenAndPurgedMessagesTakeTheirValuesAlong) {
  publish("a");
  queue.reject(take(), &effects);
  EXPECT_FALSE(holds("a"));
  queue.get(true, now, &effects);
  EXPECT_FALSE(holds("a"));
  publish("held");
  queue.ack(take(), &effects);
  take();
  publish("ready");
  queue.purge(&effects);
  EXPECT_FALSE(holds("ready"));
  EXPECT_TRUE(holds("held"));
}

TEST_F(DeduplicatingQueue, AnExpiredMessageMakesRoom) {
  publish("a", 10);
  publish("never in", 0);
  EXPECT_FALSE(holds("never in"));
  now += 10;
  queue.on_timer(now, &effects);
  EXPECT_FALSE(holds("a"));
}

TEST_F(DeduplicatingQueue, ADroppedHeadMakesRoom) {
  apply([](config::QueueSettings& settings) { settings.max_length = 1; });
  publish("a");
  publish("b");
  EXPECT_TRUE(holds("b"));
  EXPECT_EQ(publish("a"), Result::kAccepted);
}

TEST_F(DeduplicatingQueue, AFullQueueRefusesADuplicateLikeAnyMessage) {
  apply([](config::QueueSettings& settings) {
    settings.max_length = 1;
    settings.overflow = config::Overflow::kRejectPublishDlx;
    settings.dead_letter_exchange = "dlx";
  });
  publish("a");
  EXPECT_EQ(publish("a"), Result::kRejected);
  EXPECT_EQ(publish("b"), Result::kRejected);
  queue.ack(take(), &effects);
  EXPECT_FALSE(holds("b"));
}

TEST_F(DeduplicatingQueue, ADeadLetterThatIsKeptIsNoMessageOfTheQueue) {
  apply([](config::QueueSettings& settings) {
    settings.overflow = config::Overflow::kRejectPublish;
    settings.dead_letter_exchange = "dlx";
    settings.dead_letter_strategy = config::DeadLetterStrategy::kAtLeastOnce;
  });
  publish("a");
  const MessageSeq dead = take();
  queue.reject(dead, &effects);
  EXPECT_FALSE(holds("a"));
  queue.departures().dead_letter_moved(dead, now, &effects);
  EXPECT_TRUE(holds("a"));
}

TEST_F(DeduplicatingQueue, NothingIsRelayedPastIt) {
  const ConsumerId consumer = queue.add_consumer({.cookie = this, .no_ack = true}, now);
  EXPECT_EQ(queue.relay_target(), nullptr);
  publish("a");
  EXPECT_EQ(publish("a"), Result::kAccepted) << "the first has left";
  queue.remove_consumer(consumer, now, &effects);
}

TEST_F(DeduplicatingQueue, APolicyMayTurnItOnAndOff) {
  publish("a");
  apply([](config::QueueSettings& settings) { settings.deduplicates = false; });
  EXPECT_EQ(publish("a"), Result::kAccepted);
  apply([](config::QueueSettings& settings) { settings.deduplicates = true; });
  EXPECT_TRUE(holds("a"));
  queue.ack(take(), &effects);
  EXPECT_TRUE(holds("a")) << "the second is there";
  queue.ack(take(), &effects);
  EXPECT_FALSE(holds("a"));
}

TEST(DeduplicatingQueueRestored, KnowsTheMessagesThatAreInMemory) {
  QueueOptions options = deduplicating();
  options.durable = true;
  MessageQueue queue(options, 0);
  RestoredQueue restored;
  restored.last_seq = 7;
  Entry entry;
  entry.seq = MessageSeq(7);
  entry.message = message_with("a", true);
  entry.journal_file = 1;
  restored.entries.push_back(entry);
  Effects effects;
  queue.restore(std::move(restored), &effects);
  EXPECT_EQ(queue.publish(message_with("a"), 0, &effects), Result::kDuplicate);
  const auto got = queue.get(true, 0, &effects);
  EXPECT_EQ(got->seq, MessageSeq(7));
  EXPECT_EQ(queue.publish(message_with("a"), 0, &effects), Result::kAccepted);
}

class PagedDeduplication : public ::testing::Test {
 protected:
  static QueueOptions options() {
    QueueOptions options = deduplicating();
    options.page_sizes = {.page_bytes = 700, .keep_bytes = 500};
    return options;
  }
  PagedDeduplication() {
    for (const char* value : kValues) publish(value);
    queue.storage().page_out(100'000, &effects);
    note();
    disk.finish_writes(false, &effects);
    note();
    EXPECT_GT(queue.counts().paged, 3u);
  }
  Result publish(std::string_view value) {
    return queue.publish(message_with(value), 1000, &effects);
  }
  void note() {
    for (const Effect& effect : std::exchange(effects, {})) disk.note(effect);
  }
  std::size_t held() {
    std::size_t held = 0;
    for (const char* value : kValues) {
      if (publish(value) == Result::kDuplicate) ++held;
    }
    return held;
  }

  static constexpr std::array kValues = {"a", "b", "c", "d", "e", "f", "g", "h", "i", "j", "k"};
  MessageQueue queue{options(), 1000};
  PageDisk disk{queue};
  Effects effects;
};

TEST_F(PagedDeduplication, ValuesStayWhileTheirMessagesAreOnTheDisk) {
  EXPECT_EQ(held(), kValues.size());
}

TEST_F(PagedDeduplication, APurgeForgetsThoseOnTheDiskToo) {
  queue.purge(&effects);
  EXPECT_EQ(held(), 0u);
}

TEST_F(PagedDeduplication, WhatCanNotBeReadBackIsForgotten) {
  std::size_t lost = 0;
  std::vector<PageNumber> pages;
  queue.pages().for_each_page([&](const Page& page) { pages.push_back(page.number); });
  for (const PageNumber number : pages) {
    lost += queue.pages().find_page(number)->count;
    queue.page_loaded(number, {}, 1000, &effects);
  }
  EXPECT_GT(lost, 3u);
  EXPECT_EQ(held(), kValues.size() - lost);
}

TEST_F(PagedDeduplication, WhatWasOnTheDiskWhenItWasTurnedOnIsReadInTheBackground) {
  config::QueueSettings settings = queue.settings();
  settings.deduplicates = false;
  queue.apply_settings(settings, 1000, &effects);
  settings.deduplicates = true;
  queue.apply_settings(settings, 1000, &effects);
  const std::uint64_t paged = queue.counts().paged;
  while (!effects.empty()) {
    note();
    disk.finish_read(1000, &effects);
  }
  EXPECT_EQ(held(), kValues.size());
  EXPECT_EQ(queue.counts().paged, paged);
}

RC_GTEST_PROP(DeduplicationProperty, ItIsAListOfValues, ()) {
  Deduplication values;
  std::map<std::uint64_t, std::string> naive;  // by seq
  const auto count = [&](const std::string& value) {
    return std::count_if(naive.begin(), naive.end(),
                         [&](const auto& held) { return held.second == value; });
  };
  const auto steps = *rc::gen::container<std::vector<int>>(rc::gen::inRange(0, 3));
  std::uint64_t last_seq = 0;
  for (const int step : steps) {
    const std::string value(*rc::gen::inRange<std::size_t>(0, 5), 'v');
    const std::uint64_t seq = *rc::gen::inRange<std::uint64_t>(1, last_seq + 3);
    if (step == 0) {
      const std::uint64_t next = ++last_seq + 100;
      const bool enters = value.empty() || count(value) == 0;
      RC_ASSERT(values.enter(*message_with(value), MessageSeq(next)) == enters);
      if (enters && !value.empty()) naive[next] = value;
    } else if (step == 1) {
      values.add(*message_with(value), MessageSeq(seq + 100));
      last_seq = std::max(last_seq, seq);
      if (!value.empty()) naive.emplace(seq + 100, value);
    } else {
      values.remove(MessageSeq(seq + 100));
      naive.erase(seq + 100);
    }
    RC_ASSERT(values.size() == naive.size());
  }
}

}  // namespace
}  // namespace leveret::queue::test::deduplication_test
