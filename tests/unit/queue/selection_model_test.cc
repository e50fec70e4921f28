// Selectors, groups, retries and rates against a list that is searched from its beginning every
// time.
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

namespace leveret::queue::test::selection_model_test {
namespace {

constexpr auto kColours = std::to_array<std::string_view>({"red", "green", "blue"});
// Rule i matches colour i. The fourth matches red and green, and the fifth is no rule.
constexpr auto kColourRules =
    std::to_array<std::string_view>({"routing_key = 'red'", "routing_key = 'green'",
                                     "routing_key = 'blue'", "routing_key <> 'blue'", ""});
constexpr std::size_t kAnyColour = 4;
constexpr MonotonicMs kRetryMin = 10;
constexpr MonotonicMs kRetryMax = 25;
constexpr std::uint64_t kTinyPageBytes = 8;

struct DiskReader final : PageReader {
  std::optional<std::vector<LoadedMessage>> read_now(const PageLocation& where) override {
    return disk->read(where.segment);
  }
  const PageDisk* disk = nullptr;
};

class SelectionRun {
 public:
  // Each bit of `features` turns one on.
  explicit SelectionRun(unsigned features)
      : options_(options_for(features)), queue_(options_, now_), disk_(queue_) {
    page_reader_.disk = &disk_;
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
      queue_.storage().page_out(a * 100, {600 + b % 3 * 600, b % 2 * 100}, &effects_);
      if (a % 2 == 0) queue_.storage().offload(a * 100, {600, 0}, &effects_);
      if (a % 3 == 0) queue_.storage().list_returned(a * 100, &effects_);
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
    } else if (what >= 114) {
      retry_at_chosen_time(a, b);
    } else if (what >= 102) {
      grant(a, b);
    } else if (what >= 100) {
      change_limits(a, b);
    } else {
      come_to_rest();
    }
    finish_settlements();
    // A drain never ends early. The server runs the timers that are due before it asks.
    if (queue_.next_deadline().value_or(kNever) <= now_) return;
    for (const auto& [id, worker] : consumers_) {
      if (worker.delivered < worker.granted && !queue_.supply_of(id).has_more)
        RC_ASSERT(!has_message_for(worker.rule));
    }
  }

  // A consumer without a rule must get all that is left.
  void drain() {
    if (options_.settings.paused) change(0, 0);
    if (options_.settings.delivery_rate) change_limits(0, 0);
    follow();
    while (!consumers_.empty()) cancel(0);
    finish_settlements();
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
    std::uint64_t granted = 0;
    std::uint64_t delivered = 0;
  };

  struct Offer {
    std::uint64_t seq = 0;
    std::uint64_t since = 0;  // The number of deliveries before it began.
  };

  QueueOptions options_for(unsigned features) {
    QueueOptions options;
    options.durable = true;
    options.journal_file = &journal_file_;
    options.field_reader = &reader_;
    options.page_reader = &page_reader_;
    options.settings.dead_letter_exchange = "dead";
    if ((features & 1) != 0) options.settings.group_by = "exchange";
    if ((features & 2) != 0) options.settings.max_priority = 2;
    if ((features & 4) != 0) options.settings.delivery_limit = 3;
    if ((features & 24) == 24) options.settings.max_length = 25;
    options.settings.retry_type = static_cast<config::RetryType>(features >> 5 & 3);
    options.settings.retry_min_ms = kRetryMin;
    options.settings.retry_max_ms = kRetryMax;
    if ((features & 512) != 0) {
      options.settings.group_by = "exchange";
      options.settings.group_concurrency = features % 3;
    }
    if ((features & 3072) == 3072) options.settings.delivery_rate = 200;
    if ((features & 4096) != 0) options.settings.retry_backoff = config::RetryBackoff::kExponential;
    // This leaves room for four groups in the index, and allows few reads.
    if ((features & 24576) == 24576) options.page_sizes.page_bytes = kTinyPageBytes;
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

  static std::string turn_key(const Naive& message) {
    return message.group.empty() ? std::to_string(message.level) : message.group;
  }

  // The message that each group offers, if groups take turns.
  std::map<std::string, std::uint64_t> offers() const {
    std::map<std::string, std::uint64_t> oldest;
    if (!options_.settings.groups_take_turns()) return oldest;
    std::map<std::string, std::uint64_t> active;
    for (const auto& [seq, message] : messages_) {
      if (message.holder || message.due > now_) {
        ++active[message.group];
      } else {
        oldest.try_emplace(turn_key(message), seq);
      }
    }
    const std::uint64_t limit = *options_.settings.group_concurrency;
    std::erase_if(oldest, [&](const auto& it) { return limit > 0 && active[it.first] >= limit; });
    return oldest;
  }

  void update_offers() {
    auto before = std::exchange(offers_, {});
    for (const auto& [key, seq] : offers())
      offers_[key] = before[key].seq == seq ? before[key] : Offer{seq, deliveries_};
  }

  // No group is served twice while another one waits with a message that the rule matches.
  void check_turn(std::size_t rule, std::uint64_t seq) {
    const Naive& message = messages_.at(seq);
    update_offers();
    RC_ASSERT(!options_.settings.paused && wants(rule, message));
    const std::uint64_t served_at = std::exchange(served_at_[turn_key(message)], ++deliveries_);
    RC_ASSERT(offers_.at(turn_key(message)).seq == seq);
    offers_.erase(turn_key(message));
    if (options_.page_sizes.page_bytes == kTinyPageBytes) return;
    for (const auto& [key, offer] : offers_) {
      const Naive& other = messages_.at(offer.seq);
      if (!wants(rule, other)) continue;
      RC_ASSERT(other.level <= message.level);
      RC_ASSERT(other.level < message.level || offer.since >= served_at);
    }
  }

  void check_choice(std::size_t rule, std::uint64_t seq) {
    if (const auto rate = options_.settings.delivery_rate) {
      // Together with a late timer, the clock's resolution may shorten any span by 5 ms.
      for (std::size_t i = 0; i < paced_at_.size(); ++i) {
        const double span_ms = static_cast<double>(paced_at_.size() - i) * 1000 / *rate;
        RC_ASSERT(static_cast<double>(now_ - paced_at_[i] + 5) > span_ms);
      }
      paced_at_.push_back(now_);
    }
    if (options_.settings.groups_take_turns()) return check_turn(rule, seq);
    RC_ASSERT(first_for(rule).value_or(0) == seq);
  }

  // Whether a client with this rule must get a message now.
  bool has_message_for(std::size_t rule) const {
    const auto rate = options_.settings.delivery_rate;
    if (rate && !paced_at_.empty() &&
        static_cast<double>(now_ - paced_at_.back() - 1) <= 1000 / *rate)
      return false;
    if (!options_.settings.groups_take_turns()) return first_for(rule).has_value();
    const auto is_wanted = [&](const auto& it) { return wants(rule, messages_.at(it.second)); };
    return !options_.settings.paused && std::ranges::any_of(offers(), is_wanted);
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
    if (spec.grants_credit) return consumers_.at(id).delivered < consumers_.at(id).granted;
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

  void grant(unsigned a, unsigned b) {
    if (consumers_.size() < 4 && b % 2 == 0)
      add_consumer(a % kColourRules.size(), {.no_ack = b % 9 == 0, .grants_credit = true});
    for (auto& [id, worker] : consumers_) {
      if (!worker.spec.grants_credit || (a + id.value) % 3 == 0) continue;
      worker.granted = worker.delivered + b % 7;
      queue_.grant_credit(id, worker.granted);
    }
  }

  void retry_at_chosen_time(unsigned a, unsigned b) {
    const std::vector<std::uint64_t> held = unacked();
    if (held.empty()) return;
    const MessageSeq seq(held[a % held.size()]);
    Naive& message = messages_.at(seq.value);
    message.holder.reset();
    message.due = now_ + b % kRetryMax - 3;
    const Amendment amendment{.retry_at = message.due};
    queue_.requeue(std::array{seq}, ReturnKind::kUnprocessed, now_, &effects_, &amendment);
    undelivered_ = 0;
  }

  void cancel(unsigned which) {
    if (consumers_.empty()) return;
    const ConsumerId id = std::next(consumers_.begin(), which % std::ssize(consumers_))->first;
    queue_.remove_consumer(id, now_, &effects_);
    consumers_.erase(id);
    for (const std::uint64_t seq : unacked(id)) {
      requeue(seq, ReturnKind::kFailed);
      finish_settlements();
    }
    follow();
  }

  MonotonicMs expected_wait(std::uint64_t seq, ReturnKind kind) const {
    const std::uint32_t returns = messages_.at(seq).returns;
    if (!options_.settings.retry_backoff) return std::min(kRetryMin * returns, kRetryMax);
    const MonotonicMs wait = retry_delay(options_.settings, kind == ReturnKind::kFailed, returns,
                                         seq + static_cast<std::uint64_t>(now_));
    RC_ASSERT(wait >= (returns == 1 ? kRetryMin : 2 * kRetryMin));
    RC_ASSERT(wait <= (returns == 1 ? kRetryMin * 5 / 4 : kRetryMax));
    return wait;
  }

  void requeue(std::uint64_t seq, ReturnKind kind) {
    using config::RetryType;
    Naive& message = messages_.at(seq);
    message.holder.reset();
    ++message.returns;
    const RetryType own = kind == ReturnKind::kFailed ? RetryType::kFailed : RetryType::kReturned;
    if (options_.settings.retry_type == RetryType::kAll || options_.settings.retry_type == own)
      message.due = now_ + expected_wait(seq, kind);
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
    RC_ASSERT(got.has_value() || !has_message_for(kAnyColour));
    if (!got) return;
    check_choice(kAnyColour, got->seq.value);
    RC_ASSERT(got->message->properties() == kNoProperties);
    messages_.at(got->seq.value).holder = ConsumerId{};
    if (no_ack) messages_.erase(got->seq.value);
  }

  void change(unsigned a, unsigned b) {
    config::QueueSettings& settings = options_.settings;
    if (settings.paused || a % 7 == 0) {
      settings.paused = !settings.paused;
    } else if (a % 4 == 0) {
      RC_ASSERT(queue_.purge(&effects_) == ready_in_order().size());
      std::erase_if(messages_, [](const auto& it) { return !it.second.holder; });
    } else if (a % 4 == 1) {
      const bool ends_waits = b % 4 == 0 && has_retries(settings);
      settings.retry_type = static_cast<config::RetryType>(b % 4);
      for (auto& [seq, message] : messages_) message.due = ends_waits ? 0 : message.due;
    } else if (a % 4 == 2) {
      queue_.storage().leave_journal(journal_file_++, b % 2 == 0, &effects_);
    } else if (unacked().empty() && !(settings.group_concurrency && has_waits())) {
      settings.group_by = settings.group_by ? std::nullopt : std::optional<std::string>("exchange");
    }
    queue_.apply_settings(settings, now_, &effects_);
  }

  // When groups are formed, a waiting message counts toward its limit only from its group's turn
  // on.
  bool has_waits() const {
    return std::ranges::any_of(messages_, [this](const auto& it) { return it.second.due > now_; });
  }

  void change_limits(unsigned a, unsigned b) {
    config::QueueSettings& settings = options_.settings;
    if (a % 4 == 0) {
      settings.delivery_rate = b % 3 == 0 ? std::nullopt : std::optional(62.5 + b * 3);
      if (!settings.delivery_rate) paced_at_.clear();
      if (!paced_at_.empty()) paced_at_ = {paced_at_.back()};
    } else if (a % 4 == 1 && unacked().empty()) {
      settings.group_concurrency.reset();
    } else if (settings.group_concurrency || !has_waits()) {
      settings.group_concurrency = b % 4;
    }
    queue_.apply_settings(settings, now_, &effects_);
  }

  void follow() {
    while (!effects_.empty()) {
      for (const Effect& effect : std::exchange(effects_, {})) {
        disk_.note(effect);
        ledger_.note(effect);
        if (effect.kind == Effect::Kind::kMark) queue_.mark().note_durable(effect.count);
        if (effect.kind == Effect::Kind::kDeliver) check_delivery(effect);
        if (effect.kind == Effect::Kind::kDeadLetter) check_death(effect);
      }
    }
    update_offers();
  }

  // The model has settled offloaded messages already, while the queue waits for their pages.
  void finish_settlements() {
    for (follow(); queue_.storage().has_pending_settlements() || queue_.held_deaths().waiting();
         follow())
      RC_ASSERT(disk_.finish_read(now_, &effects_));
  }

  void check_delivery(const Effect& effect) {
    const std::uint64_t seq = effect.seq.value;
    RC_ASSERT(has_credit(effect.consumer));
    ++consumers_.at(effect.consumer).delivered;
    check_choice(consumers_.at(effect.consumer).rule, seq);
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
      // Expiry and fair delivery pause for a moment between the pages that they read.
      const MonotonicMs pause_ms = options_.settings.groups_take_turns() ? 5 : 2;
      const bool is_due = queue_.next_deadline().value_or(kNever) <= now_ + pause_ms;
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
    for (const auto& [id, worker] : consumers_) {
      RC_ASSERT(!has_credit(id) || !has_message_for(worker.rule));
      RC_ASSERT(!queue_.supply_of(id).has_more);
    }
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
    Cursor cursor;
    while (true) {
      Look look = queue_.view().look(&cursor, 4);
      if (look.page != nullptr) {
        const PageNumber number = look.page->number;
        look.entries = queue_.view().still_ready(number, look.after, disk_.read(number));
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
  DiskReader page_reader_;
  QueueOptions options_;
  MessageQueue queue_;
  PageDisk disk_;
  StoreLedger ledger_;
  Effects effects_;
  std::map<std::uint64_t, Naive> messages_;
  std::map<ConsumerId, Worker> consumers_;
  std::map<std::string, Offer> offers_;
  std::map<std::string, std::uint64_t> served_at_;  // The number of each group's last delivery.
  std::uint64_t deliveries_ = 0;
  std::vector<MonotonicMs> paced_at_;  // The deliveries that count toward the present rate.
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

void run_random_selection(unsigned features_end, unsigned steps_end) {
  const auto below = [](unsigned end) { return rc::gen::resize(100, rc::gen::inRange(0U, end)); };
  SelectionRun run(*below(features_end));
  const auto steps =
      *rc::gen::scale(4, rc::gen::container<std::vector<std::tuple<unsigned, unsigned, unsigned>>>(
                             rc::gen::tuple(below(steps_end), below(1000), below(1000))));
  for (const auto& [what, a, b] : steps) run.step(what, a, b);
  run.drain();
}

RC_GTEST_PROP(SelectionModel, EachConsumerGetsTheFirstAvailableMessageThatItsRuleMatches, ()) {
  run_random_selection(512, 100);
}

RC_GTEST_PROP(SelectionModel, GroupsTakeTurnsWithinTheirLimitsAndTheRate, ()) {
  run_random_selection(32768, 102);
}

RC_GTEST_PROP(SelectionModel, GrantsAndChosenRetryTimesHoldAndEachDrainEndsWhenNothingIsLeft, ()) {
  run_random_selection(32768, 120);
}

}  // namespace
}  // namespace leveret::queue::test::selection_model_test
