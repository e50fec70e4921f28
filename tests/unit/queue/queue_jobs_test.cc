#include <algorithm>
#include <array>
#include <cstdint>
#include <gtest/gtest.h>
#include <memory>
#include <optional>
#include <rapidcheck/gtest.h>
#include <string>
#include <vector>

#include "tests/unit/queue/script.h"
#include "tests/unit/queue/selection_rig.h"

namespace leveret::queue::test::queue_jobs_test {

namespace {

using Seqs = std::vector<std::uint64_t>;

struct CountedRoom final : Budget {
  Room claim_dead_letter(const Message&, DeadLetterReason) override {
    if (left == 0) return Room::kNoDisk;
    --left;
    return Room::kYes;
  }
  std::uint64_t left = 0;
};

// The classes of a queue, without a MessageQueue.
struct Rig {
  explicit Rig(std::uint64_t messages, const config::QueueSettings& settings = {})
      : parts({.settings = settings, .field_reader = &reader, .budget = &room}, 0) {
    while (parts.last_seq < messages) add();
  }
  void add(std::uint8_t priority = 0) {
    parts.ready.push({MessageSeq(++parts.last_seq), make_message("m", {.priority = priority})});
  }
  Seqs seqs_of(Effect::Kind kind) const {
    Seqs seqs;
    for (const Effect& effect : effects) {
      if (effect.kind == kind) seqs.push_back(effect.seq.value);
    }
    return seqs;
  }
  Seqs browse(std::size_t step) {
    Seqs seqs;
    for (Cursor cursor;;) {
      const Look look = QueueView(parts).look(&cursor, step);
      if (look.entries.empty()) return seqs;
      for (const Entry& entry : look.entries) seqs.push_back(entry.seq.value);
    }
  }
  std::string imbalance() { return recount_queue(parts, departures.balance()); }

  NameReader reader;
  CountedRoom room;
  QueueParts parts;
  Departures departures{parts};
  HeldDeaths held{parts, departures};
  LengthLimits limits{parts, departures, held};
  Effects effects;
};

Seqs up_to(std::uint64_t last) {
  Seqs seqs;
  while (seqs.size() < last) seqs.push_back(seqs.size() + 1);
  return seqs;
}

RC_GTEST_PROP(Purge, DropsOnlyTheEarlierMessagesInAnySteps,
              (std::uint8_t messages, std::uint16_t step)) {
  Rig rig(messages);
  rig.departures.set_kept_reasons(config::DiscardReasons().set());
  Purge purge(rig.parts, rig.departures, DiscardReason::kPurged);
  do {
    rig.add();
  } while (purge.drop_some(step + 1U, &rig.effects) != Purge::State::kFinished);
  RC_ASSERT(purge.count() == messages);
  RC_ASSERT(rig.seqs_of(Effect::Kind::kDiscard) == up_to(messages));
  RC_ASSERT(rig.imbalance().empty());
}

RC_GTEST_PROP(HeldDeaths, LeaveInOrderAsFarAsThereIsRoom, (std::uint8_t messages)) {
  config::QueueSettings settings;
  settings.dead_letter_exchange = "dead";
  Rig rig(messages, settings);
  while (!rig.parts.ready.empty())
    rig.held.discard(rig.parts.ready.pop_front(), DeadLetterReason::kExpired, &rig.effects);
  RC_ASSERT(rig.effects.empty());
  for (std::uint64_t allowed = 0; allowed < messages;) {
    allowed += rig.room.left = *rc::gen::inRange(1, 20);
    rig.held.release(0, &rig.effects);
    RC_ASSERT(rig.seqs_of(Effect::Kind::kDeadLetter) ==
              up_to(std::min<std::uint64_t>(allowed, messages)));
    RC_ASSERT(rig.imbalance().empty());
  }
  RC_ASSERT(!rig.held.waiting());
}

RC_GTEST_PROP(QueueView, ShowsTheOrderOfDelivery, (const std::vector<std::uint8_t>& priorities)) {
  config::QueueSettings settings;
  settings.max_priority = 3;
  Rig rig(0, settings);
  for (const std::uint8_t priority : priorities) rig.add(priority % 5);
  const Seqs shown = rig.browse(*rc::gen::inRange(1, 9));
  Seqs delivered;
  while (!rig.parts.ready.empty()) delivered.push_back(rig.parts.ready.pop_front().seq.value);
  RC_ASSERT(shown == delivered);
}

RC_GTEST_PROP(ExpendableMessages, AreDroppedBeforeOlderOnes,
              (const std::vector<bool>& is_expendable)) {
  struct WithPriority final : ExpendableRule {
    std::optional<std::uint64_t> refresh() override { return 1; }
    bool applies_to(const Entry& entry, std::uint64_t*) const override {
      return entry.message->priority() > 0;
    }
  };
  config::QueueSettings settings;
  settings.max_length = 5;
  Rig rig(0, settings);
  rig.limits.set_expendable_rule(std::make_unique<WithPriority>());
  Seqs model;
  for (const bool next : is_expendable) {
    rig.add(next ? 1 : 0);
    rig.limits.enforce(&rig.effects);
    model.push_back(rig.parts.last_seq);
    const auto first =
        std::ranges::find_if(model, [&](auto seq) { return is_expendable[seq - 1]; });
    if (model.size() > 5) model.erase(first == model.end() ? model.begin() : first);
    RC_ASSERT(rig.browse(2) == model);
  }
  RC_ASSERT(rig.imbalance().empty());
}

TEST(PageSurvey, ReadsOneUnmeasuredPageAtATimeFromTheNewest) {
  PageTable table;
  for (const PageNumber number : {1, 2, 3}) {
    Page& page = *(table.pages[number] = std::make_unique<Page>());
    page.number = number;
    page.unmeasured = number != 2;
  }
  PageSurvey survey(table, nullptr);
  Effects effects;
  survey.start(/*deduplicates=*/false, &effects);
  survey.note_done(2, &effects);
  EXPECT_EQ(effects.size(), 1U);
  survey.note_done(3, &effects);
  survey.note_done(1, &effects);
  ASSERT_EQ(effects.size(), 2U);
  EXPECT_EQ(effects[0].page, 3U);
  EXPECT_EQ(effects[1].page, 1U);
}

TEST(PageExpiry, ReadsAPageOnceWhenItsFirstMessageIsDue) {
  Rig rig(0);
  PageTable table;
  Page& page = *(table.pages[1] = std::make_unique<Page>());
  page.count = page.number = 1;
  page.own_expiry_min = 50;
  PageExpiry due(rig.parts.settings, table, rig.parts.ready, rig.parts.deadlines, rig.room);
  due.look_at_due_pages(49, &rig.effects);
  EXPECT_TRUE(rig.effects.empty());
  EXPECT_EQ(due.next_look(70), 50);
  for (const MonotonicMs now : {50, 80}) due.look_at_due_pages(now, &rig.effects);
  EXPECT_EQ(rig.seqs_of(Effect::Kind::kPageIn).size(), 1U);
  EXPECT_EQ(due.next_look(70), std::nullopt);
  EXPECT_TRUE(due.note_read(1));
}

TEST(SettleRules, SayWhatTheQueueDoes) {
  for (const SettleRule& rule : kSettleRules) {
    SCOPED_TRACE(static_cast<int>(rule.kind));
    ASSERT_EQ(&rule_of(rule.kind), &rule);
    config::QueueSettings settings;
    settings.dead_letter_exchange = "dead";
    MessageQueue queue({.settings = settings}, 0);
    Effects effects;
    queue.publish(make_message("m"), 0, &effects);
    ASSERT_TRUE(queue.get(/*no_ack=*/false, 0, &effects));
    queue.settle(rule.kind, std::array{MessageSeq(1)}, 0, &effects);
    const QueueBalance left = queue.departures().balance();
    EXPECT_EQ(left.acknowledged == 1, rule.fate == Fate::kAcknowledge);
    EXPECT_EQ(left.dead_lettered == 1, rule.fate == Fate::kDeadLetter);
    EXPECT_EQ(left.discarded == 1, rule.fate == Fate::kDrop);
    const Got again = queue.get(/*no_ack=*/true, 0, &effects).value_or(Got());
    EXPECT_EQ(again.message == nullptr, rule.removes());
    EXPECT_EQ(again.redelivered, rule.marks_redelivered);
    EXPECT_EQ(again.delivery_count == 0, rule.attempt == ReturnKind::kUnprocessed);
  }
}

}  // namespace

}  // namespace leveret::queue::test::queue_jobs_test
