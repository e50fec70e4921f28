#include <algorithm>
#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>
#include <string>
#include <utility>
#include <vector>

#include "tests/unit/queue/page_disk.h"
#include "tests/unit/queue/script.h"

namespace leveret::queue::test::expiry_in_pages_test {
namespace {

constexpr MonotonicMs kNow = 1'000'000;
constexpr MonotonicMs kTtl = 700;

// Messages are named by their seqs, published one a millisecond.
MonotonicMs published_at(std::uint64_t seq) {
  return kNow - 2 * kTtl + static_cast<MonotonicMs>(seq);
}

Page stored_page(std::uint64_t first, std::uint64_t last) {
  Page page;
  page.alive = SeqSet(first, last);
  for (std::uint64_t seq = first; seq <= last; ++seq) page.alive.insert(seq);
  page.appended = page.alive;
  page.count = last - first + 1;
  page.body_bytes = page.count;
  page.published_min = published_at(first);
  page.stored = true;
  return page;
}

Entry entry_of(std::uint64_t seq) {
  Entry entry;
  entry.seq = MessageSeq(seq);
  entry.message = make_message(std::to_string(seq), {.persistent = true});
  entry.published_at = published_at(seq);
  entry.journal_file = 1;
  return entry;
}

class ExpiryInPages : public testing::Test {
 protected:
  static QueueOptions options() {
    QueueOptions options;
    options.durable = true;
    options.page_sizes = {.page_bytes = 2000, .keep_bytes = 1000};
    options.settings.message_ttl_ms = kTtl;
    options.settings.dead_letter_exchange = "dlx";
    return options;
  }

  void restore(std::vector<Page> pages, const std::vector<std::uint64_t>& in_journal) {
    for (const Page& page : pages) stored_.emplace_back(page.alive.first(), page.alive.last());
    RestoredQueue restored;
    restored.last_seq = 100;
    restored.pages = std::move(pages);
    for (std::uint64_t seq : in_journal) restored.entries.push_back(entry_of(seq));
    queue_.restore(std::move(restored), &effects_);
    collect();
  }

  // Pages that the queue asked for come from the disk, in the order in which it asked.
  void answer_reads() {
    while (!reads_.empty()) {
      const PageNumber number = reads_.front();
      reads_.erase(reads_.begin());
      std::vector<LoadedMessage> messages;
      const auto [first, last] = stored_[number - 1];
      for (std::uint64_t seq = first; seq <= last; ++seq) {
        messages.push_back({MessageSeq(seq),
                            make_message(std::to_string(seq), {.persistent = true}),
                            published_at(seq), 0});
      }
      queue_.page_loaded(number, std::move(messages), kNow, &effects_);
      collect();
    }
  }

  void collect() {
    for (const Effect& effect : effects_) {
      if (effect.kind == Effect::Kind::kPageIn) reads_.push_back(effect.page);
      if (effect.kind == Effect::Kind::kDeadLetter) dead_.push_back(effect.seq.value);
    }
    effects_.clear();
  }

  void go_off() {
    queue_.on_timer(kNow, &effects_);
    collect();
  }

  MessageQueue queue_{options(), kNow};
  Effects effects_;
  std::vector<PageNumber> reads_;
  std::vector<std::uint64_t> dead_;
  std::vector<std::pair<std::uint64_t, std::uint64_t>> stored_;
};

TEST_F(ExpiryInPages, DueMessagesDieInOrderWhereverTheyAre) {
  restore({stored_page(1, 2), stored_page(5, 6), stored_page(9, 9)}, {3, 4, 7, 8, 10, 11});
  go_off();
  EXPECT_EQ(dead_, (std::vector<std::uint64_t>{})) << "all are behind a page that must be read";
  answer_reads();
  EXPECT_EQ(dead_, (std::vector<std::uint64_t>{1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11}));
  EXPECT_EQ(queue_.counts().ready, 0u);
}

TEST_F(ExpiryInPages, AShorterTtlReadsOnlyThePagesThatMayHaveNewMessages) {
  restore({stored_page(1, 2), stored_page(3, 4), stored_page(5, 7), stored_page(8, 9)}, {10});
  config::QueueSettings settings = options().settings;
  settings.earlier_ttls = {{published_at(5), 10 * kTtl}};
  queue_.apply_settings(settings, kNow, &effects_);
  collect();
  EXPECT_EQ(reads_, std::vector<PageNumber>{3});
  answer_reads();
  EXPECT_EQ(dead_, (std::vector<std::uint64_t>{6, 7, 8, 9, 10}));
  EXPECT_EQ(queue_.counts().ready, 5U);
}

TEST_F(ExpiryInPages, APageAroundAnotherStaysInMemoryOnAFullDisk) {
  RestoredQueue restored;
  restored.last_seq = 3;
  restored.pages = {stored_page(1, 3), stored_page(2, 2)};
  Page& around = restored.pages.front();
  around.resident = true;
  around.alive.erase(2);
  around.count = around.body_bytes = 2;
  restored.entries = {entry_of(1), entry_of(3)};
  for (Entry& entry : restored.entries) entry.page = 1;
  queue_.restore(std::move(restored), &effects_);
  PageSizes sizes{.page_bytes = 2000, .keep_bytes = 0};
  sizes.may_write = false;
  queue_.storage().page_out(UINT32_MAX, sizes, &effects_);
  EXPECT_EQ(queue_.check_balance(), "");
  EXPECT_EQ(queue_.counts().paged, 1U);
}

struct CountedBudget : Budget {
  Room claim_dead_letter(const Message& /*message*/, DeadLetterReason /*reason*/) override {
    if (letters == 0) return refusal;
    --letters;
    return Room::kYes;
  }

  int letters = 0;
  Room refusal = Room::kSoon;
};

RC_GTEST_PROP(ExpiryWithoutRoom, DeadLettersKeepTheirOrder, ()) {
  const auto pick = [](int end) { return *rc::gen::resize(100, rc::gen::inRange(0, end)); };
  CountedBudget budget;
  budget.refusal = *rc::gen::element(Room::kSoon, Room::kNoDisk);
  QueueOptions options;
  options.budget = &budget;
  options.page_sizes = {.page_bytes = 2000, .keep_bytes = 1000};
  options.settings.message_ttl_ms = kTtl;
  options.settings.dead_letter_exchange = "dlx";
  MonotonicMs now = kNow;
  MessageQueue queue(options, now);
  PageDisk disk(queue);
  Effects effects;
  std::uint64_t dead = 0;
  const auto collect = [&] {
    for (const Effect& effect : std::exchange(effects, {})) {
      disk.note(effect);
      if (effect.kind != Effect::Kind::kDeadLetter) continue;
      ++dead;
      RC_ASSERT(effect.seq.value == dead);
    }
  };
  const bool has_client = *rc::gen::arbitrary<bool>();
  for (int step = 0; step < 200; ++step, collect()) {
    const int action = pick(7);
    if (action == 0) {
      for (int left = pick(40); left > 0; --left)
        queue.publish(make_message("m", {}), ++now, &effects);
    } else if (action == 1) {
      queue.storage().page_out(static_cast<std::uint64_t>(pick(10'000)), &effects);
    } else if (action == 2) {
      disk.finish_writes(false, &effects);
    } else if (action == 3) {
      disk.finish_read(now, &effects);
    } else if (action == 4 && has_client) {
      queue.ready_to_get(now, &effects);
    } else {
      budget.letters = pick(10);
      queue.on_timer(now += pick(200), &effects);
    }
  }
  budget.letters = INT32_MAX;
  for (std::uint64_t left = queue.last_seq() + 1; left > 0; --left, collect()) {
    disk.finish_read(now += kTtl, &effects);
    queue.on_timer(now, &effects);
  }
  RC_ASSERT(dead == queue.last_seq());
}

TEST(ManyLevels, KeepLittleInMemoryAndAllExpire) {
  constexpr std::uint64_t kCount = 256 * 20;
  for (const bool delays : {false, true}) {
    QueueOptions options;
    options.page_sizes = {.page_bytes = 8000, .keep_bytes = 2000};
    options.settings.max_priority = 255;
    options.settings.message_ttl_ms = kTtl;
    options.settings.delays = delays;
    MessageQueue queue(options, kNow);
    PageDisk disk(queue);
    Effects effects;
    const auto serve = [&](MonotonicMs now) {
      do {
        for (const Effect& effect : std::exchange(effects, {})) disk.note(effect);
        disk.finish_writes(false, &effects);
      } while (disk.finish_read(now, &effects));
    };
    for (std::uint64_t i = 0; i < kCount; ++i)
      queue.publish(make_message("m", {.priority = static_cast<std::uint8_t>(i)}), kNow, &effects);
    queue.storage().page_out(UINT32_MAX, &effects);
    serve(kNow);
    EXPECT_EQ(kCount - queue.counts().paged, delays ? 0U : 256U);
    queue.pages().for_each_page(
        [](const Page& page) { EXPECT_EQ(page.alive.list().size(), page.count); });
    // This drops the deadlines of the paged messages.
    queue.publish(make_message("m", {}), kNow, &effects);
    queue.on_timer(kNow + kTtl, &effects);
    serve(kNow + kTtl);
    EXPECT_EQ(queue.counts().ready, 0U);
  }
}

TEST_F(ExpiryInPages, WhatARestartFindsBetweenPagesFarApartMakesPagesOfTheUsualSpan) {
  constexpr std::uint64_t kFar = 10 * kPageSeqsMax;
  restore({stored_page(1, 2), stored_page(kFar, kFar + 1)},
          {3, kPageSeqsMax, 3 * kPageSeqsMax, kFar - 1});
  std::size_t pages = 0;
  queue_.pages().for_each_page([&pages](const Page& page) {
    ++pages;
    EXPECT_LE(page.alive.last() - page.alive.first(), kPageSeqsMax);
  });
  EXPECT_EQ(pages, 5u);
  EXPECT_EQ(queue_.counts().ready, 8u);
}

TEST_F(ExpiryInPages, APageThatIsBeingWrittenGoesBehindOlderMessagesInMemory) {
  for (int at = 1; at <= 6; ++at) {
    queue_.publish(make_message(std::to_string(at), {.size = 1000, .persistent = true}), kNow,
                   &effects_);
  }
  // The first stay in memory, for whoever consumes.
  queue_.storage().page_out(2000, &effects_);
  const auto paged = [](const Effect& effect) { return effect.kind == Effect::Kind::kPageOut; };
  ASSERT_TRUE(std::any_of(effects_.begin(), effects_.end(), paged));
  collect();
  queue_.on_timer(kNow + kTtl, &effects_);
  collect();
  EXPECT_EQ(dead_, (std::vector<std::uint64_t>{1, 2, 3, 4, 5, 6}));
}

}  // namespace
}  // namespace leveret::queue::test::expiry_in_pages_test
