#include <gtest/gtest.h>
#include <numeric>
#include <string>
#include <vector>

#include "queue/message/message_editor.h"
#include "tests/unit/queue/page_disk.h"
#include "tests/unit/queue/script.h"

namespace leveret::queue::test::offloading_test {
namespace {

using Kind = Effect::Kind;
using Seqs = std::vector<std::uint64_t>;

constexpr std::size_t kBodyBytes = 1000;
constexpr PageSizes kSizes{.page_bytes = 4000, .keep_bytes = 0};

Seqs from_to(std::uint64_t first, std::uint64_t last) {
  Seqs seqs(last - first + 1);
  std::iota(seqs.begin(), seqs.end(), first);
  return seqs;
}

// A queue whose only consumer has all of its messages, and whose bodies have left memory.
struct Holder {
  explicit Holder(const config::QueueSettings& settings = {}, int count = 20)
      : queue({.settings = settings, .page_sizes = kSizes}, now) {
    consumer = queue.add_consumer({}, now);
    for (int i = 0; i < count; ++i) publish(std::to_string(i));
    offload();
    seen.clear();
  }

  void publish(const std::string& value) {
    queue.publish(make_message("m", {.size = kBodyBytes, .deduplication_value = value}), now,
                  &effects);
  }
  void offload() {
    queue.storage().offload(UINT64_MAX, kSizes, &effects);
    serve();
    disk.finish_writes(false, &effects);
    queue.storage().offload(UINT64_MAX, kSizes, &effects);
    serve();
  }
  void settle(SettleKind kind, const Seqs& numbers, const Amendment* amendment = nullptr) {
    const std::vector<MessageSeq> seqs(numbers.begin(), numbers.end());
    queue.settle(kind, seqs, now, &effects, amendment);
    serve();
  }
  void serve() {
    do {
      for (Effect& effect : std::exchange(effects, {})) {
        disk.note(effect);
        if (effect.message) exchanges.emplace_back(effect.message->exchange());
        effect.message.reset();
        seen.push_back(effect);
      }
    } while (disk.finish_read(now, &effects));
    EXPECT_EQ(queue.check_balance(), "");
  }
  void pump() {
    while (queue.pump(now, 100, &effects) || !effects.empty()) serve();
  }
  Seqs seqs_of(Kind kind) const {
    Seqs seqs;
    for (const Effect& effect : seen) {
      if (effect.kind == kind) seqs.push_back(effect.seq.value);
    }
    return seqs;
  }

  MonotonicMs now = 1000;
  MessageQueue queue;
  PageDisk disk{queue};
  ConsumerId consumer;
  Effects effects;
  Effects seen;
  std::vector<std::string> exchanges;  // of the messages in the effects
};

config::QueueSettings with_dead_letters() {
  config::QueueSettings settings;
  settings.dead_letter_exchange = "dlx";
  return settings;
}

TEST(Offloading, AnAckReadsNothingAndFreesThePages) {
  Holder it;
  EXPECT_EQ(it.queue.storage().unsettled_bytes_in_memory(), 0U);
  EXPECT_EQ(it.queue.counts().unacked_bytes, 20 * kBodyBytes);
  it.settle(SettleKind::kAck, from_to(1, 20));
  EXPECT_EQ(it.seqs_of(Kind::kPageIn), Seqs());
  EXPECT_EQ(it.queue.counts().unacked, 0U);
  EXPECT_FALSE(it.queue.pages().has_pages());
}

TEST(Offloading, ReturnedMessagesAreReadyAtOnceAndAreReadWhenTheirTurnComes) {
  Holder it;
  it.queue.remove_consumer(it.consumer, it.now, &it.effects);
  it.publish("later");
  it.settle(SettleKind::kChannelClosed, from_to(1, 20));
  EXPECT_EQ(it.queue.counts().ready, 21U);
  EXPECT_EQ(it.seqs_of(Kind::kPageIn), Seqs());
  it.queue.add_consumer({}, it.now);
  it.pump();
  EXPECT_EQ(it.seqs_of(Kind::kDeliver), from_to(1, 21));
  for (const Effect& effect : it.seen) {
    if (effect.kind != Kind::kDeliver) continue;
    EXPECT_EQ(effect.redelivered, effect.seq.value <= 20);
  }
}

TEST(Offloading, RejectedMessagesDieInTheirOrderWithTheirAmendments) {
  Holder it(with_dead_letters());
  it.publish("in memory");
  it.serve();
  it.exchanges.clear();
  const Amendment amendment{
      [](const Message& old) { return rebuilt(old, {.exchange = "amended"}); }};
  it.settle(SettleKind::kReject, from_to(1, 21), &amendment);
  EXPECT_EQ(it.seqs_of(Kind::kDeadLetter), from_to(1, 21));
  EXPECT_EQ(it.exchanges, std::vector<std::string>(21, "amended"));
}

TEST(Offloading, AReturnedMessageExpiresUnasked) {
  config::QueueSettings settings = with_dead_letters();
  settings.message_ttl_ms = 500;
  Holder it(settings);
  it.queue.remove_consumer(it.consumer, it.now, &it.effects);
  it.settle(SettleKind::kChannelClosed, {3, 4, 17});
  EXPECT_EQ(it.queue.next_deadline(), it.now += 500);
  it.queue.on_timer(it.now, &it.effects);
  it.serve();
  EXPECT_EQ(it.seqs_of(Kind::kDeadLetter), (Seqs{3, 4, 17}));
}

TEST(Offloading, ARetryWaitsItsDelayFromTheReturn) {
  config::QueueSettings settings;
  settings.retry_type = config::RetryType::kAll;
  settings.retry_min_ms = 300;
  Holder it(settings);
  it.publish("in memory");
  it.pump();
  it.seen.clear();
  const Seqs all = from_to(1, 21);
  const std::vector<MessageSeq> seqs(all.begin(), all.end());
  it.queue.settle(SettleKind::kRequeueFailed, seqs, it.now, &it.effects);
  it.now += 100;  // The disk takes that long.
  it.pump();
  EXPECT_EQ(it.seqs_of(Kind::kDeliver), Seqs());
  it.queue.on_timer(it.now += 200, &it.effects);
  it.pump();
  EXPECT_EQ(it.seqs_of(Kind::kDeliver), all);
}

TEST(Offloading, ReturnedMessagesGiveUpTheirRecords) {
  Holder it({}, 100);
  it.queue.remove_consumer(it.consumer, it.now, &it.effects);
  it.settle(SettleKind::kRequeueFailed, from_to(2, 99));
  EXPECT_FALSE(it.queue.storage().list_returned(UINT64_MAX, &it.effects));
  it.settle(SettleKind::kRequeueFailed, {100});
  for (int i = 0; i < 100 && it.queue.storage().list_returned(2000, &it.effects); ++i) {
    it.serve();
    it.disk.finish_writes(false, &it.effects);
  }
  EXPECT_EQ(it.queue.storage().returned_count(), 0U);
  EXPECT_GE(it.queue.counts().paged, 50U);
  it.settle(SettleKind::kRequeueFailed, {1});
  it.queue.add_consumer({}, it.now);
  it.pump();
  EXPECT_EQ(it.seqs_of(Kind::kDeliver), from_to(1, 100));
  for (const Effect& effect : it.seen)
    EXPECT_TRUE(effect.kind != Kind::kDeliver || effect.redelivered);
}

TEST(Offloading, DeduplicationThatIsTurnedOnKnowsTheirValues) {
  Holder it;
  config::QueueSettings settings;
  settings.deduplicates = true;
  it.queue.apply_settings(settings, it.now, &it.effects);
  it.serve();
  it.publish("7");
  EXPECT_EQ(it.queue.counts().unacked, 20U);
  it.settle(SettleKind::kAck, {8});
  it.publish("7");
  EXPECT_EQ(it.queue.counts().unacked, 20U);
}

TEST(Offloading, KeptDeadLettersLeaveMemoryAndAreAllTriedAgain) {
  config::QueueSettings settings = with_dead_letters();
  settings.dead_letter_strategy = config::DeadLetterStrategy::kAtLeastOnce;
  settings.overflow = config::Overflow::kRejectPublish;
  Holder it(settings);
  it.settle(SettleKind::kReject, from_to(1, 20));
  for (const std::uint64_t seq : it.seqs_of(Kind::kDeadLetter))
    it.queue.departures().dead_letter_failed(MessageSeq(seq), it.now, &it.effects);
  it.offload();
  EXPECT_EQ(it.queue.storage().unsettled_bytes_in_memory(), 0U);
  EXPECT_EQ(it.queue.counts().dead, 20U);
  Seqs moved;
  while (const auto deadline = it.queue.next_deadline()) {
    it.seen.clear();
    it.queue.on_timer(it.now = *deadline, &it.effects);
    it.serve();
    for (const std::uint64_t seq : it.seqs_of(Kind::kDeadLetter)) {
      it.queue.departures().dead_letter_moved(MessageSeq(seq), it.now, &it.effects);
      moved.push_back(seq);
    }
  }
  EXPECT_EQ(moved, from_to(1, 20));
  EXPECT_FALSE(it.queue.pages().has_pages());
}

TEST(Offloading, ACorruptPageCostsOnlyItsMessagesThatComeBack) {
  Holder it(with_dead_letters());
  const PageNumber page = it.queue.view().page_of_held(MessageSeq(1))->number;
  it.disk.lose(page);
  it.settle(SettleKind::kRequeue, {1, 20});
  it.settle(SettleKind::kReject, {2, 19});
  it.settle(SettleKind::kAck, {3});
  it.pump();
  EXPECT_EQ(it.seqs_of(Kind::kDeliver), Seqs{20});
  EXPECT_EQ(it.seqs_of(Kind::kDeadLetter), Seqs{19});
  EXPECT_EQ(it.queue.departures().balance().discarded, 2U);
  EXPECT_EQ(it.queue.held_deaths().waiting(), nullptr);
}

TEST(Offloading, BrowsingShowsReturnedAndUnackedMessages) {
  Holder it;
  it.queue.remove_consumer(it.consumer, it.now, &it.effects);
  it.publish("later");
  it.settle(SettleKind::kRequeue, {2, 3, 9, 20});
  const QueueView view = it.queue.view();
  Seqs ready;
  for (Cursor cursor;;) {
    Look look = view.look(&cursor, 100);
    if (look.page != nullptr)
      look.entries =
          view.still_ready(look.page->number, look.after, it.disk.read(look.page->number));
    if (look.entries.empty()) break;
    for (const Entry& entry : look.entries) ready.push_back(entry.seq.value);
    cursor.after = look.entries.back().seq;
  }
  EXPECT_EQ(ready, (Seqs{2, 3, 9, 20, 21}));
  EXPECT_EQ(view.held_seqs().size(), 16U);
  const auto held =
      view.look_at_held(MessageSeq(5), it.disk.read(view.page_of_held(MessageSeq(5))->number));
  EXPECT_EQ(held ? held->entry.message->body_size() : 0, kBodyBytes);
}

TEST(Offloading, AnUnackedMessageKeepsLessThanThirtyBytesInItsQueue) {
  const std::int64_t before = EntryCount::total();
  const Holder it({}, 6400);
  EXPECT_LT(EntryCount::total() - before, 6400 * 30);
}

}  // namespace
}  // namespace leveret::queue::test::offloading_test
