#include "tests/unit/queue/queue_model.h"

#include <algorithm>
#include <array>
#include <gtest/gtest.h>
#include <optional>
#include <ostream>
#include <rapidcheck/gtest.h>
#include <string>
#include <tuple>
#include <vector>

#include "queue/message/message_editor.h"
#include "tests/unit/queue/page_disk.h"
#include "tests/unit/queue/script.h"

namespace leveret::queue::test::queue_model_test {
namespace {

enum class Do : std::uint8_t {
  kPublish,
  kAddConsumer,
  kRemoveConsumer,
  kPause,
  kResume,
  kPump,
  kGet,
  kAck,
  kRequeue,
  kUndeliver,
  kReject,
  kPurge,
  kApply,
  kTouch,
  kWait,       // the timer goes off if it is due
  kWaitLater,  // nothing happens yet
  kMoved,
  kFailed,
  kPageOut,
  kFinishWrites,
  kGrant,
  kOffload,
};

// A command with three numbers that it makes of what it needs.
struct Command {
  Do what = Do::kPublish;
  unsigned a = 0;
  unsigned b = 0;
  unsigned c = 0;
};

std::ostream& operator<<(std::ostream& out, const Command& command) {
  static constexpr std::array kNames = {
      "publish", "consume",   "cancel",   "pause",         "resume", "pump",   "get",  "ack",
      "requeue", "undeliver", "reject",   "purge",         "apply",  "touch",  "wait", "wait-later",
      "moved",   "failed",    "page-out", "finish-writes", "grant",  "offload"};
  return out << kNames[static_cast<std::size_t>(command.what)] << '(' << command.a << ' '
             << command.b << ' ' << command.c << ')';
}

rc::Gen<Command> random_command(bool paging, bool offloads) {
  const auto what = rc::gen::weightedElement<Do>({{12, Do::kPublish},
                                                  {3, Do::kAddConsumer},
                                                  {1, Do::kRemoveConsumer},
                                                  {1, Do::kPause},
                                                  {2, Do::kResume},
                                                  {4, Do::kGrant},
                                                  {6, Do::kPump},
                                                  {3, Do::kGet},
                                                  {4, Do::kAck},
                                                  {4, Do::kRequeue},
                                                  {2, Do::kUndeliver},
                                                  {2, Do::kReject},
                                                  {1, Do::kPurge},
                                                  {1, Do::kApply},
                                                  {1, Do::kTouch},
                                                  {4, Do::kWait},
                                                  {2, Do::kWaitLater},
                                                  {2, Do::kMoved},
                                                  {2, Do::kFailed},
                                                  {paging ? 4u : 0u, Do::kPageOut},
                                                  {paging ? 3u : 0u, Do::kFinishWrites},
                                                  {offloads ? 8U : 0U, Do::kOffload}});
  const auto number = rc::gen::inRange(0u, 256u);
  return rc::gen::construct<Command>(what, number, number, number);
}

// Absent half of the time.
template <typename T>
std::optional<T> maybe(T low, T high) {
  if (*rc::gen::arbitrary<bool>()) return std::nullopt;
  return *rc::gen::inRange<T>(low, high);
}

config::QueueSettings random_settings() {
  config::QueueSettings settings;
  settings.message_ttl_ms = maybe<std::int64_t>(0, 40);
  settings.expires_ms = maybe<std::int64_t>(1, 60);
  settings.max_length = maybe<std::int64_t>(0, 8);
  settings.max_length_bytes = maybe<std::int64_t>(0, 40);
  settings.overflow =
      *rc::gen::element(config::Overflow::kDropHead, config::Overflow::kRejectPublish,
                        config::Overflow::kRejectPublishDlx);
  settings.overflow_drops = *rc::gen::element(config::OverflowDrops::kLowestPriority,
                                              config::OverflowDrops::kHighestPriority);
  if (*rc::gen::arbitrary<bool>()) settings.dead_letter_exchange = "dlx";
  settings.deduplicates = *rc::gen::arbitrary<bool>();
  settings.delivery_limit = maybe<std::int64_t>(-1, 4);
  settings.counts_only_failures = *rc::gen::arbitrary<bool>();
  settings.implicit_priorities = *rc::gen::arbitrary<bool>();
  settings.paused = *rc::gen::weightedElement<bool>({{5, false}, {1, true}});
  if (*rc::gen::arbitrary<bool>()) {
    settings.dead_letter_strategy = config::DeadLetterStrategy::kAtLeastOnce;
  }
  if (settings.message_ttl_ms && *rc::gen::arbitrary<bool>()) {
    // The model's clock starts at 1000.
    const std::int64_t until = *rc::gen::inRange<std::int64_t>(1000, 1100);
    settings.earlier_ttls = {{until, maybe<std::int64_t>(100, 200).value_or(INT64_MAX)},
                             {until + 30, *rc::gen::inRange<std::int64_t>(40, 100)}};
  }
  return settings;
}

std::string sentence(const Effect& effect) {
  static constexpr std::array kReasons = {"rejected", "expired", "maxlen", "delivery-limit"};
  const std::string seq = "#" + std::to_string(effect.seq.value);
  switch (effect.kind) {
    case Effect::Kind::kDeliver:
      return "deliver " + seq + " to " + std::to_string(effect.consumer.value) +
             (effect.redelivered ? " again" : "") + (effect.no_ack ? " no-ack" : "") + " count " +
             std::to_string(effect.delivery_count);
    case Effect::Kind::kAppend:
      return "append " + seq;
    case Effect::Kind::kSettle:
      return "settle " + seq;
    case Effect::Kind::kDeadLetter:
      return "dead " + seq + " " + kReasons[static_cast<std::size_t>(effect.reason)] +
             (effect.kept ? " kept" : "");
    case Effect::Kind::kCancelConsumer:
      return "cancel " + std::to_string(effect.consumer.value);
    case Effect::Kind::kUnused:
      return "unused";
    case Effect::Kind::kExpired:
      return "expired";
    case Effect::Kind::kMark:
    case Effect::Kind::kPageOut:
    case Effect::Kind::kPageIn:
    case Effect::Kind::kPageGone:
    case Effect::Kind::kDiscard:
      break;
  }
  return "?";
}

bool is_about_pages(const Effect& effect) {
  return effect.kind == Effect::Kind::kPageOut || effect.kind == Effect::Kind::kPageIn ||
         effect.kind == Effect::Kind::kPageGone;
}

bool is_delivery(const std::string& said) {
  return said.starts_with("deliver");
}

bool is_not_expiry_of_queue(const std::string& said) {
  return said != "expired";
}

struct Paging {
  bool on = false;
  // Messages have expirations of their own, too. Of those that are due at the same time in several
  // pages, the ones of the first page go first, so their order is not the model's.
  bool own_expirations = true;
  // Dead letters may be kept, and are tried again before the disk has answered.
  bool kept_letters = true;
  bool offloads = false;
};

// The queue and its model side by side.
//
// With paging, messages go to a disk and come back while the test waits: the model does not know.
// Where the queue does not wait for the disk before it looks at its limits, commands are left out.
class Pair {
 public:
  explicit Pair(const QueueOptions& options, const Paging& paging = {})
      : options_(options), paging_(paging), queue_(options, now_), model_(options, now_) {}

  void run(const Command& command, const config::QueueSettings& other) {
    switch (command.what) {
      case Do::kPublish:
        publish(command);
        break;
      case Do::kAddConsumer:
        add_consumer(command);
        break;
      case Do::kRemoveConsumer:
      case Do::kPause:
      case Do::kResume:
      case Do::kGrant:
        on_consumer(command);
        break;
      case Do::kPump: {
        const std::size_t budget = command.a < 128 ? 1000 : command.a % 4;
        RC_ASSERT(pump(budget) == model_.pump(now_, budget));
        break;
      }
      case Do::kGet:
        get(command.a % 2 == 0);
        break;
      case Do::kAck:
      case Do::kUndeliver:
      case Do::kReject:
        settle(command);
        break;
      case Do::kRequeue:
        requeue(command);
        break;
      case Do::kPurge:
        RC_ASSERT(queue_.purge(&effects_) == model_.purge());
        break;
      case Do::kApply:
        apply(other);
        break;
      case Do::kTouch:
        queue_.touch(now_);
        model_.touch(now_);
        break;
      case Do::kWait:
        wait(command.a % 24);
        break;
      case Do::kWaitLater:
        if (paging_.on) {
          wait(command.a % 24);
        } else {
          now_ += command.a % 24;
        }
        break;
      case Do::kMoved:
      case Do::kFailed:
        end_dead_letter(command);
        break;
      case Do::kPageOut:
        queue_.storage().page_out(std::uint64_t{command.a} * 20, &effects_);
        break;
      case Do::kOffload:
        offload(command);
        break;
      case Do::kFinishWrites:
        disk_.finish_writes(command.a % 8 == 0, &effects_);
        break;
    }
    compare(command.what == Do::kPurge || catch_up_on_expiry(command));
  }

  void delete_queue() {
    RC_ASSERT(queue_.clear_for_deletion(&effects_) == model_.clear_for_deletion());
    compare(true);
    RC_ASSERT(queue_.counts().ready + queue_.counts().unacked == 0u);
    RC_ASSERT(ledger_.kept().empty());
  }

 private:
  void publish(const Command& command) {
    // What its consumers are about to get does not count toward the limits; the model knows only
    // what they have.
    if (has_limits() && model_.anybody_waits()) RC_ASSERT(pump(1000) == model_.pump(now_, 1000));
    const Content content{
        .priority = static_cast<std::uint8_t>(command.a % 8),
        .expiration_ms = command.b < 128 || !paging_.own_expirations ? -1 : command.b % 32,
        .size = command.c % 13,
        .persistent = command.c % 2 == 0,
        .deduplication_value = std::string(command.b % 3, static_cast<char>('a' + command.a % 5))};
    QueueModel::Message message;
    message.priority = content.priority;
    message.size = content.size;
    message.persistent = content.persistent;
    message.expiration_ms = content.expiration_ms;
    message.value = content.deduplication_value;
    const auto result = queue_.publish(make_message("m", content), now_, &effects_);
    RC_ASSERT(result == model_.publish(message, now_));
  }

  void offload(const Command& command) {
    const PageSizes sizes{.page_bytes = 700, .keep_bytes = std::uint64_t{command.b % 2} * 500};
    if (command.b % 3 == 0)
      queue_.storage().list_returned(std::uint64_t{command.a} * 20, &effects_);
    queue_.storage().offload(std::uint64_t{command.a} * 20, sizes, &effects_);
    if (command.c % 4 == 0) return;
    serve_disk();
    disk_.finish_writes(command.c % 16 == 1, &effects_);
    queue_.storage().offload(1, sizes, &effects_);
  }

  void add_consumer(const Command& command) {
    const bool grants_credit = command.c % 5 >= 3;
    const ConsumerSpec spec{
        .cookie = nullptr,
        .no_ack = command.a % 4 == 0,
        .exclusive = command.a % 8 == 7,
        .prefetch = static_cast<std::uint16_t>(grants_credit ? 0 : command.b % 4),
        .priority = static_cast<std::int32_t>(command.c % 3) - 1,
        .grants_credit = grants_credit};
    RC_ASSERT(queue_.add_consumer(spec, now_).value == model_.add_consumer(spec, now_));
  }

  void on_consumer(const Command& command) {
    if (model_.consumers().empty()) return;
    const auto& consumer = model_.consumers()[command.a % model_.consumers().size()];
    const std::uint64_t id = consumer.id;
    if (command.what == Do::kRemoveConsumer) {
      queue_.remove_consumer(ConsumerId(id), now_, &effects_);
      model_.remove_consumer(id, now_);
    } else if (command.what == Do::kGrant) {
      if (!consumer.granted) return;
      // The consumer has not seen the last deliveries yet.
      const std::uint64_t seen =
          consumer.delivered - std::min<std::uint64_t>(consumer.delivered, command.c % 3);
      const std::uint64_t total = seen + (command.b % 6 == 5 ? UINT32_MAX : command.b % 6);
      queue_.grant_credit(ConsumerId(id), total);
      model_.grant(id, total);
    } else if (command.what == Do::kPause) {
      queue_.pause_consumer(ConsumerId(id));
      model_.pause(id, true);
    } else {
      queue_.resume_consumer(ConsumerId(id));
      model_.pause(id, false);
    }
  }

  bool pump(std::size_t budget) {
    for (;;) {
      const std::size_t before = effects_.size();
      const bool more = queue_.pump(now_, budget, &effects_);
      for (std::size_t i = before; i < effects_.size(); ++i) {
        if (effects_[i].kind == Effect::Kind::kDeliver) --budget;
      }
      if (!serve_disk()) return more;
    }
  }

  // Everything that the queue asks the disk for. True if there was any.
  bool serve_disk() {
    for (bool any = false;; any = true) {
      for (; noted_ < effects_.size(); ++noted_) disk_.note(effects_[noted_]);
      if (!disk_.finish_read(now_, &effects_)) return any;
    }
  }

  bool has_limits() const {
    return queue_.settings().max_length || queue_.settings().max_length_bytes;
  }

  void get(bool no_ack) {
    while (!queue_.ready_to_get(now_, &effects_)) RC_ASSERT(serve_disk());
    const auto got = queue_.get(no_ack, now_, &effects_);
    const auto expected = model_.get(no_ack, now_);
    RC_ASSERT(got.has_value() == expected.has_value());
    if (!got) return;
    RC_ASSERT(got->seq.value == expected->seq);
    RC_ASSERT(got->redelivered == expected->redelivered);
    RC_ASSERT(got->delivery_count == expected->count);
    RC_ASSERT(got->message->body_size() == expected->size);
    RC_ASSERT(got->ready_left == model_.counts().ready);
  }

  void settle(const Command& command) {
    std::uint64_t seq = command.b;
    if (!model_.unacked().empty() && command.c != 0) {
      seq = model_.unacked()[command.a % model_.unacked().size()].seq;
    }
    if (command.what == Do::kAck) {
      queue_.ack(MessageSeq(seq), &effects_);
      model_.ack(seq);
    } else if (command.what == Do::kReject) {
      queue_.reject(MessageSeq(seq), &effects_);
      model_.reject(seq);
    } else if (!paging_.on || !has_limits()) {
      queue_.undeliver(MessageSeq(seq));
      model_.undeliver(seq);
    }
  }

  void end_dead_letter(const Command& command) {
    std::uint64_t seq = command.b;
    if (!model_.dead().empty() && command.c != 0) {
      seq = model_.dead()[command.a % model_.dead().size()].message.seq;
    }
    if (command.what == Do::kFailed) {
      queue_.departures().dead_letter_failed(MessageSeq(seq), now_, &effects_);
      model_.failed(seq, now_);
    } else {
      const auto settle = queue_.departures().dead_letter_moved(MessageSeq(seq), now_, &effects_);
      if (settle && settle->appended) effects_.push_back(*settle);
      model_.moved(seq, now_);
    }
  }

  // Any number of unacked messages, starting anywhere and in either direction.
  void requeue(const Command& command) {
    if (queue_.counts().paged + queue_.storage().offloaded_count() > 0 && has_limits()) return;
    std::vector<std::uint64_t> seqs;
    const auto& unacked = model_.unacked();
    for (std::size_t i = 0; i < std::min<std::size_t>(command.b % 6, unacked.size()); ++i) {
      seqs.push_back(unacked[(command.a + i) % unacked.size()].seq);
    }
    if (command.c % 2 == 0) std::reverse(seqs.begin(), seqs.end());
    std::vector<MessageSeq> typed;
    for (std::uint64_t seq : seqs) typed.emplace_back(seq);
    const auto kind = static_cast<ReturnKind>(command.c / 2 % 3);
    const Amendment longer{[](const Message& it) { return rebuilt(it, {.exchange = "amended"}); }};
    queue_.requeue(typed, kind, now_, &effects_, command.c % 5 == 1 ? &longer : nullptr);
    model_.requeue(seqs, kind);
  }

  void apply(config::QueueSettings settings) {
    settings.max_priority = options_.settings.max_priority;
    settings.single_active_consumer = options_.settings.single_active_consumer;
    // Pages delay a change of these, which the store's tests cover.
    if (paging_.on || settings.max_priority)
      settings.implicit_priorities = options_.settings.implicit_priorities;
    // What came in while it was off may be in pages.
    if (paging_.on) settings.deduplicates = options_.settings.deduplicates;
    if (!paging_.kept_letters) settings.dead_letter_strategy.reset();
    if (paging_.on) {
      // What expires goes before the limits look.
      config::QueueSettings unlimited = settings;
      unlimited.max_length.reset();
      unlimited.max_length_bytes.reset();
      queue_.apply_settings(unlimited, now_, &effects_);
      model_.apply_settings(unlimited, now_);
      serve_disk();
    }
    queue_.apply_settings(settings, now_, &effects_);
    model_.apply_settings(settings, now_);
  }

  void wait(MonotonicMs ms) {
    now_ += ms;
    const auto deadline = queue_.next_deadline();
    if (deadline && *deadline <= now_) {
      queue_.on_timer(now_, &effects_);
      serve_disk();
      // An unused queue expires only when its due dead letters have been read.
      if (paging_.offloads) queue_.on_timer(now_, &effects_);
      serve_disk();
      const auto next = queue_.next_deadline();
      RC_ASSERT(!next || *next > now_);
    }
    // The model looks at every tick: a deadline that the queue forgets shows as a difference.
    model_.on_timer(now_);
  }

  // A returned message that is overdue expires with the next timer, or with the next read of a
  // page. True: this command may have returned one.
  bool catch_up_on_expiry(const Command& command) {
    if (!paging_.offloads || (command.what != Do::kRequeue && command.what != Do::kUndeliver))
      return false;
    serve_disk();
    wait(0);
    return true;
  }

  void compare(bool any_order) {
    serve_disk();
    std::vector<std::string> said;
    for (const Effect& effect : effects_) {
      ledger_.note(effect);
      // Written once more with its count; the model knows nothing of places in a store.
      if (effect.kind == Effect::Kind::kAppend && effect.rewritten) continue;
      if (is_about_pages(effect)) continue;
      if (effect.kind == Effect::Kind::kSettle) {
        for (std::uint32_t i = 0; i < effect.count; ++i) {
          said.push_back("settle #" + std::to_string(effect.seq.value + i));
        }
        continue;
      }
      said.push_back(sentence(effect));
      if (effect.kind == Effect::Kind::kDeadLetter && effect.appended) {
        said.push_back("settle #" + std::to_string(effect.seq.value));
      }
    }
    effects_.clear();
    noted_ = 0;
    std::vector<std::string> expected = model_.take_said();
    for (std::vector<std::string>* all : {&said, &expected}) {
      // A queue that is unused for long enough does not wait for what is due on the disk.
      if (paging_.on) std::stable_partition(all->begin(), all->end(), is_not_expiry_of_queue);
      if (any_order) {
        std::sort(all->begin(), all->end());
      } else if (paging_.on &&
                 (paging_.own_expirations || paging_.kept_letters ||
                  options_.settings.max_priority || options_.settings.implicit_priorities)) {
        std::sort(std::stable_partition(all->begin(), all->end(), is_delivery), all->end());
      }
    }
    RC_ASSERT(said == expected);
    const auto tied = [](const QueueCounts& c) {
      return std::tuple(c.ready, c.unacked, c.consumers, c.ready_bytes, c.unacked_bytes, c.dead);
    };
    RC_ASSERT(queue_.check_balance() == std::string());
    RC_ASSERT(tied(queue_.counts()) == tied(model_.counts()));
    RC_ASSERT(queue_.consumers().has_exclusive() == model_.has_exclusive_consumer());
    for (const QueueModel::Consumer& consumer : model_.consumers()) {
      const Supply supply = queue_.supply_of(ConsumerId(consumer.id));
      RC_ASSERT(supply.available == model_.supply_of(consumer).available);
      RC_ASSERT(supply.has_more == model_.supply_of(consumer).has_more);
    }
    // The queue may wake up for a message that has left, but never too late.
    if (const auto deadline = model_.deadline()) {
      RC_ASSERT(queue_.next_deadline().has_value());
      RC_ASSERT(*queue_.next_deadline() <= *deadline);
    }
  }

  const QueueOptions options_;
  const Paging paging_;
  MonotonicMs now_ = 1000;
  MessageQueue queue_;
  PageDisk disk_{queue_};
  QueueModel model_;
  StoreLedger ledger_;
  Effects effects_;
  std::size_t noted_ = 0;  // effects that the disk has seen
};

QueueOptions random_options() {
  QueueOptions options;
  options.durable = *rc::gen::arbitrary<bool>();
  options.auto_delete = *rc::gen::arbitrary<bool>();
  options.settings = random_settings();
  options.settings.max_priority = maybe<std::uint8_t>(0, 6);
  if (options.settings.max_priority) options.settings.implicit_priorities = false;
  options.settings.single_active_consumer =
      *rc::gen::weightedElement<bool>({{3, false}, {1, true}});
  return options;
}

void run_commands(const QueueOptions& options, const Paging& paging) {
  const config::QueueSettings other = random_settings();
  const auto commands = *rc::gen::scale(
      3.0, rc::gen::container<std::vector<Command>>(random_command(paging.on, paging.offloads)));
  const std::int64_t before = Message::bytes_alive();
  {
    Pair pair(options, paging);
    bool use_other = true;
    for (const Command& command : commands) {
      pair.run(command, use_other ? other : options.settings);
      if (command.what == Do::kApply) use_other = !use_other;
    }
    pair.delete_queue();
  }
  RC_ASSERT(Message::bytes_alive() == before);
}

RC_GTEST_PROP(QueueModelProperty, AnyCommandsHaveTheEffectsOfTheModel, ()) {
  run_commands(random_options(), {});
}

RC_GTEST_PROP(QueueModelProperty, PagesOnTheDiskChangeNothing, ()) {
  QueueOptions options = random_options();
  // Two or three messages each.
  options.page_sizes = {.page_bytes = 700, .keep_bytes = 500};
  run_commands(options, {.on = true});
}

RC_GTEST_PROP(QueueModelProperty, OffloadedMessagesChangeNothing, ()) {
  QueueOptions options = random_options();
  // Offloaded letters are tried again when their page has been read, which the model does not know.
  options.settings.dead_letter_strategy.reset();
  options.page_sizes = {.page_bytes = 700, .keep_bytes = 500};
  const std::int64_t entries_before = EntryCount::total();
  run_commands(options, {.on = true, .kept_letters = false, .offloads = true});
  RC_ASSERT(EntryCount::total() == entries_before);
}

RC_GTEST_PROP(QueueModelProperty, PagesKeepTheOrderOfExpiry, ()) {
  QueueOptions options = random_options();
  options.settings.max_priority.reset();
  options.settings.implicit_priorities = false;
  options.settings.message_ttl_ms = *rc::gen::inRange(0, 40);
  options.settings.dead_letter_exchange = "dlx";
  options.settings.dead_letter_strategy.reset();
  options.page_sizes = {.page_bytes = 700, .keep_bytes = 500};
  run_commands(options, {.on = true, .own_expirations = false, .kept_letters = false});
}

}  // namespace
}  // namespace leveret::queue::test::queue_model_test
