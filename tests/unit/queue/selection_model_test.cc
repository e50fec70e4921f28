// Selectors, groups and retries against a list that is searched from its beginning every time.
#include <algorithm>
#include <array>
#include <gtest/gtest.h>
#include <map>
#include <optional>
#include <rapidcheck.h>
#include <rapidcheck/gtest.h>
#include <string>
#include <utility>
#include <vector>

#include "tests/unit/queue/page_disk.h"
#include "tests/unit/queue/script.h"
#include "tests/unit/queue/selection_rig.h"

namespace leveret::queue::test {
namespace {

constexpr auto kColours = std::to_array<std::string_view>({"red", "green", "blue"});
// Rule i matches colour i. The fourth matches red and green, and the fifth is no rule.
constexpr auto kColourRules =
    std::to_array<std::string_view>({"routing_key = 'red'", "routing_key = 'green'",
                                     "routing_key = 'blue'", "routing_key <> 'blue'", ""});
constexpr std::size_t kAnyColour = 4;
constexpr MonotonicMs kRetryMin = 10;
constexpr MonotonicMs kRetryMax = 25;

class SelectionRun {
 public:
  // Each bit of `features` turns one on.
  explicit SelectionRun(unsigned features)
      : options_(options_for(features)), queue_(options_, now_), disk_(queue_) {
    // These consumers get nothing, but with so many rules the others share a scan.
    for (int i = 0; i < 4 && (features & 128) != 0; ++i) {
      const auto rule = selector_of("routing_key = '" + std::to_string(i) + "'");
      const ConsumerId id = queue_.add_consumer({.selector = rule}, now_);
      if ((features & 256) != 0) queue_.pause_consumer(id);
    }
  }

  void step(unsigned what, unsigned a, unsigned b) {
    reader_.allow(a % 4 == 0 ? 50 + b % 300 : UINT64_MAX);
    if (what < 28) {
      for (unsigned i = 0; i <= (what < 5 ? b % 30 : 0); ++i) publish(a + i * 7, b + i * i);
    } else if (what < 35) {
      consume(a, b);
    } else if (what < 38) {
      cancel(a);
    } else if (what < 60) {
      settle(a, b);
    } else if (what < 66) {
      advance(a % 15);
    } else if (what < 75) {
      queue_.page_out(a * 100, {600 + b % 3 * 600, b % 2 * 100}, &effects_);
    } else if (what < 80) {
      disk_.finish_writes(a % 8 == 0, &effects_);
    } else if (what < 85) {
      disk_.finish_read(now_, &effects_);
    } else if (what < 90) {
      queue_.pump(now_, 1 + a % 4, &effects_);
    } else if (what < 93) {
      get(a % 2 == 0);
    } else if (what < 94) {
      change(a, b);
    } else {
      come_to_rest();
    }
    follow();
  }

  // A consumer without a rule must get all that is left.
  void drain() {
    if (options_.settings.paused) change(0, 0);
    follow();
    while (!consumers_.empty()) cancel(0);
    while (!unacked().empty()) settle(0, 0);
    add_consumer(kAnyColour, {.no_ack = true});
    advance(kRetryMax);
    come_to_rest();
    RC_ASSERT(messages_.empty());
    RC_ASSERT(ledger_.kept().empty());
    RC_ASSERT(queue_.selection_counts().value_or(SelectionCounts()).groups == 0U);
  }

 private:
  struct Naive {
    std::size_t level = 0;
    std::size_t colour = 0;
    std::string group;
    MonotonicMs expires_at = kNever;
    MonotonicMs due = 0;
    std::uint32_t returns = 0;
    std::optional<ConsumerId> holder = {};
  };
  struct Worker {
    std::size_t rule = 0;
    ConsumerSpec spec;
  };

  QueueOptions options_for(unsigned features) {
    QueueOptions options;
    options.durable = true;
    options.journal_file = &journal_file_;
    options.field_reader = &reader_;
    options.settings.dead_letter_exchange = "dead";
    if ((features & 1) != 0) options.settings.group_by = "exchange";
    if ((features & 2) != 0) options.settings.max_priority = 2;
    if ((features & 4) != 0) options.settings.delivery_limit = 3;
    if ((features & 24) == 24) options.settings.max_length = 25;
    options.settings.retry_type = static_cast<config::RetryType>(features >> 5 & 3);
    options.settings.retry_min_ms = kRetryMin;
    options.settings.retry_max_ms = kRetryMax;
    return options;
  }

  static bool wants(std::size_t rule, const Naive& message) {
    return rule == message.colour || rule == kAnyColour || (rule == 3 && message.colour < 2);
  }

  std::vector<std::uint64_t> ready_in_order() const {
    std::vector<std::uint64_t> seqs;
    for (std::size_t level = 3; level-- > 0;) {
      for (const auto& [seq, message] : messages_) {
        if (!message.holder && message.level == level) seqs.push_back(seq);
      }
    }
    return seqs;
  }

  std::vector<std::uint64_t> unacked(std::optional<ConsumerId> of = {}) const {
    std::vector<std::uint64_t> seqs;
    for (const auto& [seq, message] : messages_) {
      if (message.holder && (!of || message.holder == of)) seqs.push_back(seq);
    }
    return seqs;
  }

  std::optional<std::uint64_t> first_for(std::size_t rule) const {
    if (options_.settings.paused) return std::nullopt;
    std::map<std::string, std::uint64_t> oldest_of_group;
    for (const auto& [seq, message] : messages_) oldest_of_group.try_emplace(message.group, seq);
    for (const std::uint64_t seq : ready_in_order()) {
      const Naive& message = messages_.at(seq);
      const bool follows = options_.settings.group_by && !message.group.empty() &&
                           oldest_of_group[message.group] != seq;
      if (!follows && message.due <= now_ && wants(rule, message)) return seq;
    }
    return std::nullopt;
  }

  bool has_credit(ConsumerId id) const {
    const ConsumerSpec& spec = consumers_.at(id).spec;
    return spec.no_ack || spec.prefetch == 0 || unacked(id).size() < spec.prefetch;
  }

  void publish(unsigned a, unsigned b) {
    Naive naive{.level = options_.settings.max_priority ? b % 3 : 0,
                .colour = a % 3,
                .group = b % 7 == 0 ? "" : "g" + std::to_string(a / 3 % 6)};
    const std::int64_t expiration = b % 5 == 0 ? std::int64_t{a % 40} : -1;
    if (expiration >= 0) naive.expires_at = now_ + expiration;
    const MessageRef message = Message::create({.exchange = naive.group,
                                                .routing_key = kColours[naive.colour],
                                                .properties = kNoProperties,
                                                .body_size = 4,
                                                .persistent = a % 5 != 0,
                                                .priority = static_cast<std::uint8_t>(b % 3),
                                                .expiration_ms = expiration},
                                               "body");
    queue_.publish(message, now_, &effects_);
    messages_[queue_.last_seq()] = naive;
    follow();
    const auto added = messages_.find(queue_.last_seq());
    if (added != messages_.end() && !added->second.holder) undelivered_ = 0;
  }

  void consume(unsigned a, unsigned b) {
    if (consumers_.size() >= 4) return;
    add_consumer(a % kColourRules.size(), {.no_ack = b % 9 == 0,
                                           .prefetch = static_cast<std::uint16_t>(b % 6),
                                           .priority = b % 4 == 0 ? 1 : 0});
  }

  void add_consumer(std::size_t rule, ConsumerSpec spec) {
    if (rule != kAnyColour) spec.selector = selector_of(kColourRules[rule]);
    consumers_[queue_.add_consumer(spec, now_)] = {rule, spec};
  }

  void cancel(unsigned which) {
    if (consumers_.empty()) return;
    const ConsumerId id = std::next(consumers_.begin(), which % std::ssize(consumers_))->first;
    queue_.remove_consumer(id, now_, &effects_);
    consumers_.erase(id);
    for (const std::uint64_t seq : unacked(id)) requeue(seq, ReturnKind::kFailed);
    follow();
  }

  void requeue(std::uint64_t seq, ReturnKind kind) {
    using config::RetryType;
    Naive& message = messages_.at(seq);
    message.holder.reset();
    ++message.returns;
    const RetryType own = kind == ReturnKind::kFailed ? RetryType::kFailed : RetryType::kReturned;
    if (options_.settings.retry_type == RetryType::kAll || options_.settings.retry_type == own)
      message.due = now_ + std::min(kRetryMin * message.returns, kRetryMax);
    queue_.requeue(std::array{MessageSeq(seq)}, kind, now_, &effects_);
    undelivered_ = 0;
    follow();
  }

  void settle(unsigned a, unsigned b) {
    const std::vector<std::uint64_t> held = unacked();
    if (held.empty()) return;
    const std::uint64_t seq = held[a % held.size()];
    if (b % 8 < 3) {
      messages_.erase(seq);
      queue_.ack(MessageSeq(seq), &effects_);
    } else if (b % 8 == 3) {
      queue_.reject(MessageSeq(seq), &effects_);
    } else if (b % 8 == 4) {
      messages_.at(seq).holder.reset();
      queue_.undeliver(MessageSeq(seq));
      ++undelivered_;
    } else {
      requeue(seq, b % 2 == 0 ? ReturnKind::kFailed : ReturnKind::kReturned);
    }
  }

  void advance(MonotonicMs ms) {
    now_ += ms;
    if (queue_.next_deadline().value_or(kNever) <= now_) queue_.on_timer(now_, &effects_);
    follow();
  }

  void get(bool no_ack) {
    const bool is_ready = queue_.ready_to_get(now_, &effects_);
    follow();
    if (!is_ready) return;
    const auto got = queue_.get(no_ack, now_, &effects_);
    const auto expected = first_for(kAnyColour);
    RC_ASSERT(got.has_value() == expected.has_value());
    if (!got || !expected) return;
    RC_ASSERT(got->seq.value == *expected);
    RC_ASSERT(got->message->properties() == kNoProperties);
    messages_.at(*expected).holder = ConsumerId{};
    if (no_ack) messages_.erase(*expected);
  }

  void change(unsigned a, unsigned b) {
    config::QueueSettings& settings = options_.settings;
    if (settings.paused || a % 7 == 0) {
      settings.paused = !settings.paused;
    } else if (a % 4 == 0) {
      RC_ASSERT(queue_.purge(&effects_) == ready_in_order().size());
      std::erase_if(messages_, [](const auto& it) { return !it.second.holder; });
    } else if (a % 4 == 1) {
      settings.retry_type = static_cast<config::RetryType>(b % 4);
      for (auto& [seq, message] : messages_) message.due = b % 4 == 0 ? 0 : message.due;
    } else if (a % 4 == 2) {
      queue_.leave_journal(journal_file_++, b % 2 == 0, &effects_);
    } else if (unacked().empty()) {
      settings.group_by = settings.group_by ? std::nullopt : std::optional<std::string>("exchange");
    }
    queue_.apply_settings(settings, now_, &effects_);
  }

  void follow() {
    while (!effects_.empty()) {
      for (const Effect& effect : std::exchange(effects_, {})) {
        disk_.note(effect);
        ledger_.note(effect);
        if (effect.kind == Effect::Kind::kMark) queue_.mark_durable(effect.count);
        if (effect.kind == Effect::Kind::kDeliver) check_delivery(effect);
        if (effect.kind == Effect::Kind::kDeadLetter) check_death(effect);
      }
    }
  }

  void check_delivery(const Effect& effect) {
    const std::uint64_t seq = effect.seq.value;
    RC_ASSERT(has_credit(effect.consumer));
    RC_ASSERT(first_for(consumers_.at(effect.consumer).rule).value_or(0) == seq);
    RC_ASSERT(effect.delivery_count == messages_.at(seq).returns);
    RC_ASSERT(effect.message->properties() == kNoProperties);
    messages_.at(seq).holder = effect.consumer;
    if (effect.no_ack) messages_.erase(seq);
  }

  void check_death(const Effect& effect) {
    const Naive& message = messages_.at(effect.seq.value);
    RC_ASSERT(effect.message->properties() == kNoProperties);
    RC_ASSERT(message.holder.has_value() == (effect.reason == DeadLetterReason::kRejected));
    if (effect.reason == DeadLetterReason::kExpired) RC_ASSERT(message.expires_at <= now_);
    if (effect.reason == DeadLetterReason::kDeliveryLimit) RC_ASSERT(message.returns == 4U);
    if (effect.reason == DeadLetterReason::kMaxLength) {
      const std::vector<std::uint64_t> ready = ready_in_order();
      RC_ASSERT(std::ssize(ready) > options_.settings.max_length.value_or(INT64_MAX));
      const auto oldest = std::ranges::find_if(ready, [&](std::uint64_t seq) {
        return messages_.at(seq).level == messages_.at(ready.back()).level;
      });
      RC_ASSERT(*oldest == effect.seq.value);
    }
    messages_.erase(effect.seq.value);
  }

  // Does what the server would do, and only if the queue has given it a reason.
  void come_to_rest() {
    disk_.finish_writes(false, &effects_);
    for (bool busy = true; busy;) {
      reader_.allow(200);
      busy = queue_.pump(now_, 3, &effects_) ||
             std::ranges::count(effects_, Effect::Kind::kMark, &Effect::kind) > 0;
      follow();
      busy |= disk_.finish_read(now_, &effects_);
      follow();
      // Expiry pauses for a moment between the pages that it reads.
      const bool is_due = queue_.next_deadline().value_or(kNever) <= now_ + 2;
      if (is_due) advance(1);
      busy |= is_due || queue_.take_wake_up();
    }
    check_rest();
  }

  void check_rest() {
    const std::vector<std::uint64_t> ready = ready_in_order();
    RC_ASSERT(queue_.check_balance() == std::string());
    RC_ASSERT(queue_.counts().ready == ready.size());
    RC_ASSERT(queue_.counts().ready_bytes == 4 * ready.size());
    RC_ASSERT(queue_.counts().unacked == unacked().size());
    RC_ASSERT(std::ssize(ready) - undelivered_ <= options_.settings.max_length.value_or(INT64_MAX));
    for (const auto& [id, worker] : consumers_)
      RC_ASSERT(!has_credit(id) || !first_for(worker.rule));
    std::uint64_t delayed = 0;
    std::uint64_t unwanted = 0;
    for (const std::uint64_t seq : ready) {
      const Naive& message = messages_.at(seq);
      RC_ASSERT(message.expires_at > now_);
      delayed += message.due > now_ ? 1 : 0;
      const auto takes = [&](const auto& it) { return wants(it.second.rule, message); };
      unwanted += std::ranges::none_of(consumers_, takes) ? 1 : 0;
    }
    const SelectionCounts counts = queue_.selection_counts().value_or(SelectionCounts());
    RC_ASSERT(counts.delayed == delayed);
    RC_ASSERT(counts.unmatched <= unwanted);
    RC_ASSERT(browse() == ready);
  }

  std::vector<std::uint64_t> browse() {
    std::vector<std::uint64_t> seqs;
    MessageQueue::Cursor cursor;
    while (true) {
      MessageQueue::Look look = queue_.look(&cursor, 4);
      if (look.page != nullptr) {
        const PageNumber number = look.page->number;
        look.entries = queue_.still_ready(number, look.after, disk_.read(number));
      } else if (cursor.levels_done > options_.settings.max_priority.value_or(0)) {
        return seqs;
      }
      for (const Entry& entry : look.entries) {
        RC_ASSERT(entry.message->properties() == kNoProperties);
        seqs.push_back(entry.seq.value);
      }
    }
  }

  MonotonicMs now_ = 1000;
  std::uint32_t journal_file_ = 1;
  // Deliveries taken back since the length limit was applied. The queue may exceed it by as many.
  std::int64_t undelivered_ = 0;
  NameReader reader_;
  QueueOptions options_;
  MessageQueue queue_;
  PageDisk disk_;
  StoreLedger ledger_;
  Effects effects_;
  std::map<std::uint64_t, Naive> messages_;
  std::map<ConsumerId, Worker> consumers_;
};

// Runs a case that random steps rarely reach. Each step has the arguments of SelectionRun::step().
bool agrees_with_model(unsigned features, const std::vector<std::array<unsigned, 3>>& steps) {
  return rc::check([&] {
    SelectionRun run(features);
    for (const auto& [what, a, b] : steps) run.step(what, a, b);
    run.drain();
  });
}

TEST(SelectionModel, AMessageRequeuedBetweenTwoSelectionsKeepsItsCountWhenPagedOut) {
  EXPECT_TRUE(agrees_with_model(0, {{28, 0, 0},
                                    {0, 1, 0},
                                    {35, 0, 0},
                                    {0, 0, 1},
                                    {28, 199, 2},
                                    {66, 1, 273},
                                    {94, 0, 0},
                                    {0, 0, 0},
                                    {35, 0, 0},
                                    {28, 0, 0},
                                    {66, 1, 0}}));
}

TEST(SelectionModel, AGetTakesTheMessageThatWasCheckedWhenItsPageHasExpiredMessages) {
  EXPECT_TRUE(agrees_with_model(19, {{0, 0, 858},
                                     {0, 373, 775},
                                     {66, 27, 0},
                                     {28, 2, 128},
                                     {94, 0, 0},
                                     {60, 133, 0},
                                     {38, 3, 4},
                                     {66, 30, 0},
                                     {90, 1, 0}}));
}

TEST(SelectionModel, UnloadingAPageKeepsTheMessagesOfAPageThatItEncloses) {
  EXPECT_TRUE(agrees_with_model(3, {{3, 0, 8},
                                    {10, 0, 882},
                                    {32, 1, 2},
                                    {95, 0, 0},
                                    {69, 5, 0},
                                    {3, 0, 11},
                                    {33, 0, 4},
                                    {95, 0, 0},
                                    {41, 1, 0},
                                    {12, 0, 3},
                                    {70, 1, 1},
                                    {96, 0, 0},
                                    {73, 3, 1},
                                    {75, 1, 0}}));
}

TEST(SelectionModel, ACancelledWaitDoesNotReturnWhenRetriesAreTurnedOnAgain) {
  EXPECT_TRUE(agrees_with_model(
      64, {{33, 0, 1}, {3, 2, 1}, {35, 0, 0}, {93, 1, 0}, {32, 0, 0}, {93, 1, 1}, {98, 0, 0}}));
}

RC_GTEST_PROP(SelectionModel, EachConsumerGetsTheFirstAvailableMessageThatItsRuleMatches, ()) {
  const auto below = [](unsigned end) { return rc::gen::resize(100, rc::gen::inRange(0U, end)); };
  SelectionRun run(*below(512));
  const auto steps =
      *rc::gen::scale(4, rc::gen::container<std::vector<std::tuple<unsigned, unsigned, unsigned>>>(
                             rc::gen::tuple(below(100), below(1000), below(1000))));
  for (const auto& [what, a, b] : steps) run.step(what, a, b);
  run.drain();
}

}  // namespace
}  // namespace leveret::queue::test
