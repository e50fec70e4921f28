#include "queue/message_queue.h"

#include <algorithm>
#include <utility>

#include "queue/message_headers.h"

namespace leveret::queue {
namespace {

// Where basic.get is used without consumers, so many messages to come are marked with those that
// are there, so that not every get has to wait for a disk.
constexpr std::uint64_t kMarkAhead = 4096;

}  // namespace

MessageQueue::MessageQueue(const QueueOptions& options, MonotonicMs now)
    : durable_(options.durable),
      auto_delete_(options.auto_delete),
      settings_(options.settings),
      ready_(options.settings.max_priority.value_or(0)),
      consumers_(options.settings.single_active_consumer),
      mark_(options.journal_file != nullptr),
      paged_(options, settings_, ready_, deadlines_, mark_),
      field_reader_(options.field_reader),
      budget_(*options.budget),
      last_used_(now) {
  apply_deduplication();
  consumers_.set_queue_paused(settings_.paused);
  review_priorities();
  if (needs_selection()) start_selection(now);
}

MessageQueue::~MessageQueue() {
  selection_.reset();
  consumers_.clear();
}

bool MessageQueue::admits_waiting(std::uint64_t body_bytes) const {
  if (refuses_for_good() && may_have_expendable()) return true;
  if (!refuses_for_good()) return !keeps_too_much();
  return !would_overflow(1, body_bytes) ||
         (ready_.empty() && dead_.size() == 0 && !would_overflow(1, 1));
}

bool MessageQueue::would_overflow(std::uint64_t count, std::uint64_t body_bytes) const {
  const auto exceeds = [](std::optional<std::int64_t> max, std::uint64_t value) {
    return max && value > static_cast<std::uint64_t>(*max);
  };
  count += reserved_.count;
  body_bytes += reserved_.body_bytes;
  // What only the store holds back is as good as delivered.
  const std::uint64_t delivered = held_back_ ? consumers_.would_take(ready_.size()) : 0;
  if (exceeds(settings_.max_length, ready_.size() - delivered + dead_.size() + count)) return true;
  const std::uint64_t bytes = ready_.body_bytes() + dead_.body_bytes() + body_bytes;
  if (!exceeds(settings_.max_length_bytes, bytes)) return false;
  const std::uint64_t excess = bytes - static_cast<std::uint64_t>(*settings_.max_length_bytes);
  return !ready_.front_holds(delivered, excess);
}

PublishResult MessageQueue::publish(const MessageRef& message, MonotonicMs now, bool unwritten,
                                    Effects* effects, Admission admission) {
  Entry entry;
  entry.message = message;
  entry.published_at = now;
  anticipate_deliveries(now, effects);
  if (keeps_too_much() && admission != Admission::kReserved) return PublishResult::kRejected;
  // RabbitMQ looks at the limit before it looks for a consumer when publishes are refused, and
  // after when the head is dropped.
  if (settings_.overflow != config::Overflow::kDropHead && admission != Admission::kReserved &&
      !(admission == Admission::kPastLimits && refuses_for_good()) && would_overflow(*message) &&
      !(expendable_ && make_room_for(entry, effects))) {
    if (settings_.overflow == config::Overflow::kRejectPublishDlx) {
      // The message has never entered, and its publisher gets a nack.
      forget(entry, DeadLetterReason::kMaxLength, effects);
    }
    return PublishResult::kRejected;
  }
  if (deduplication_ &&
      !deduplication_->enter(*message, MessageSeq(last_seq_ + 1),
                             stores(*message) && !stores_every_message(settings_))) {
    ++balance_.entered;
    count_discard({DiscardReason::kDuplicate});
    return PublishResult::kDuplicate;
  }
  entry.seq = MessageSeq(++last_seq_);
  QueueConsumer* consumer = nullptr;
  if (selection_) [[unlikely]] {
    consumer = offer(entry, unwritten, effects);
  } else if (ready_.empty() && !on_hold_) {
    consumer = consumers_.next();
  }
  if (stores(*message) &&
      (consumer == nullptr || !consumer->no_ack || !can_be_sent(*message, consumer->frame_max))) {
    if (unwritten) {
      unwritten_.insert(entry.seq.value);
      consumer = nullptr;
    }
    // The mark stands before the message in the journal, so nobody has to wait for it.
    if (consumer != nullptr && mark_.requested() != kEverything) {
      mark_.request(kEverything, last_seq_ - 1, effects);
    }
    entry.appended = true;
    entry.journal_file = paged_.journal_file();
    Effect append;
    append.kind = Effect::Kind::kAppend;
    append.seq = entry.seq;
    append.journal_file = entry.journal_file;
    append.published_at = now;
    append.redelivered = mark_.is_pending(last_seq_);
    append.message = message;
    effects->push_back(std::move(append));
  }
  entry.expires_at = expiry(settings_, *message, now);
  if (consumer != nullptr) {
    deliver(*consumer, std::move(entry), effects);
    return PublishResult::kAccepted;
  }
  if (selection_) [[unlikely]] {
    hold_back_for_scans(now);
  } else {
    held_back_ = (ready_.empty() || held_back_) && consumers_.any_ready();
  }
  if (entry.expires_at <= now && !held_back_) {
    discard(entry, DeadLetterReason::kExpired, effects);
    return PublishResult::kAccepted;
  }
  header_bytes_ = (7 * header_bytes_ + message->body_frame_at() + message->trailer().size()) / 8;
  if (settings_.implicit_priorities != ready_.has_implicit_priorities()) [[unlikely]]
    review_priorities();
  paged_.add_deadline(entry);
  ready_.push(std::move(entry));
  if (!held_back_) enforce_limits(effects);
  return PublishResult::kAccepted;
}

bool MessageQueue::exceeds_limits() const {
  return (settings_.max_length &&
          ready_.size() > static_cast<std::uint64_t>(*settings_.max_length)) ||
         (settings_.max_length_bytes &&
          ready_.body_bytes() > static_cast<std::uint64_t>(*settings_.max_length_bytes));
}

void MessageQueue::enforce_limits(Effects* effects) {
  if (expendable_ && !trim_expendable(effects)) return;
  if (settings_.overflow != config::Overflow::kDropHead) return;
  while (!ready_.empty() && exceeds_limits() && !has_too_many_held()) {
    // The excess stays ready, so that consumers can take it and free the disk.
    if (held_deaths_ && held_deaths_->room == Room::kNoDisk) break;
    const std::size_t level = settings_.overflow_drops == config::OverflowDrops::kHighestPriority
                                  ? ready_.highest()
                                  : ready_.lowest();
    if (const auto oldest = selection_ ? take_oldest(level, effects) : ready_.pop_oldest(level)) {
      discard(*oldest, DeadLetterReason::kMaxLength, effects);
    } else if (selection_ || !paged_.read_first_page(level, effects)) {
      break;  // dropped once the page has come back
    }
  }
}

void MessageQueue::deliver(QueueConsumer& consumer, Entry entry, Effects* effects) {
  Effect effect;
  effect.kind = Effect::Kind::kDeliver;
  effect.seq = entry.seq;
  effect.consumer = consumer.id;
  effect.cookie = consumer.cookie;
  effect.no_ack = consumer.no_ack;
  effect.appended = entry.appended;
  effect.redelivered = entry.redelivered;
  effect.delivery_count = entry.delivery_count;
  effect.plain_returns = entry.plain_returns;
  effect.published_at = entry.published_at;
  // A selection has removed the header already.
  if (entry.redelivered && !selection_) [[unlikely]]
    entry.message = without_retry_time(entry.message);
  effect.message = fitted(entry.message, consumer.frame_max);
  if (effect.message == nullptr) [[unlikely]] {
    effect.message = entry.message;
    effect.withheld = true;
    effects->push_back(std::move(effect));
    return withhold(consumer, std::move(entry));
  }
  effects->push_back(std::move(effect));
  if (entry.appended) mark_.note_delivered(entry.seq.value);
  if (consumer.grants_credit) [[unlikely]] {
    consumer.credit.use();
    consumers_.update(consumer);
  }
  if (consumer.no_ack) {
    acknowledge(entry, effects);
    return;
  }
  ++consumer.unacked;
  consumer.unacked_bytes += memory_of(*entry.message);
  consumers_.update(consumer);
  hold(std::move(entry), consumer.id);
}

void MessageQueue::withhold(QueueConsumer& consumer, Entry entry) {
  // They stay in memory, so a whole backlog of them must not follow.
  constexpr std::size_t kWithheldMax = 100;
  consumer.withheld.push_back(entry.seq);
  consumer.withheld_too_many = consumer.withheld.size() >= kWithheldMax;
  consumers_.update(consumer);
  hold(std::move(entry), ConsumerId{});
}

void MessageQueue::hold(Entry entry, ConsumerId consumer) {
  unacked_bytes_ += entry.message->body_size();
  // With a steady number of entries close to its limit the map rehashes every few erasures: 530 ns
  // a message with 50 unacked, where a half empty one takes 65 ns.
  // A large one has slack enough with a part of that, and would take too much memory with all.
  constexpr std::size_t kSlackMost = 4096;
  const std::size_t wanted = unacked_.size() + 2 + std::min(unacked_.size(), kSlackMost);
  if (wanted > unacked_.bucket_count()) unacked_.reserve(wanted);
  const std::uint64_t seq = entry.seq.value;
  unacked_.emplace(seq, Unacked{std::move(entry), consumer});
}

void MessageQueue::forget(const Entry& entry, std::optional<DeadLetterReason> reason,
                          Effects* effects) {
  if (selection_) [[unlikely]]
    selection_->note_removed(entry.seq);
  if (deduplication_) deduplication_->remove(entry.seq);
  if (unlimited_returns_) [[unlikely]] {
    unlimited_returns_->erase(entry.seq.value);
    if (unlimited_returns_->empty()) unlimited_returns_.reset();
  }
  if (reason) {
    const bool kept = settings_.keeps_dead_letters();
    ++deaths_[kept ? 2 : settings_.dead_letter_exchange ? 1 : 0][static_cast<std::size_t>(*reason)];
    if (kept) return dead_.keep(entry, *reason, effects);
  }
  if (!unwritten_.empty()) unwritten_.erase(entry.seq.value);
  const bool dead_letter = reason && settings_.dead_letter_exchange;
  if (dead_letter || entry.appended) {
    Effect& effect = effects->emplace_back();
    effect.kind = dead_letter ? Effect::Kind::kDeadLetter : Effect::Kind::kSettle;
    effect.seq = entry.seq;
    effect.appended = entry.appended;
    effect.journal_file = paged_.needed_journal_file(entry);
    if (dead_letter) {
      effect.reason = *reason;
      effect.plain_returns = entry.plain_returns;
      effect.delivery_count = entry.delivery_count;
      effect.published_at = entry.published_at;
      effect.message = entry.message;
    }
  }
  if (entry.page != 0) paged_.settle_in_page(entry, effects);
}

ConsumerId MessageQueue::add_consumer(const ConsumerSpec& spec, MonotonicMs now) {
  last_used_ = now;
  QueueConsumer consumer;
  static_cast<ConsumerSpec&>(consumer) = spec;
  if (spec.selector) start_selection(now);
  return consumers_.add(std::move(consumer)).id;
}

void MessageQueue::remove_consumer(ConsumerId id, MonotonicMs now, Effects* effects) {
  const QueueConsumer* consumer = consumers_.find(id);
  if (consumer == nullptr) return;
  for (const MessageSeq seq : consumer->withheld) undeliver(seq);
  consumers_.remove(id);
  last_used_ = now;
  if (!consumers_.empty()) return;
  unmark_rest(effects);
  if (!auto_delete_) return;
  Effect effect;
  effect.kind = Effect::Kind::kUnused;
  effects->push_back(std::move(effect));
}

void MessageQueue::pause_consumer(ConsumerId id) {
  if (QueueConsumer* consumer = consumers_.find(id)) {
    consumer->paused = true;
    consumers_.update(*consumer);
  }
}

void MessageQueue::resume_consumer(ConsumerId id) {
  if (QueueConsumer* consumer = consumers_.find(id)) {
    consumer->paused = false;
    consumers_.update(*consumer);
  }
}

std::uint64_t MessageQueue::unacked_bytes(ConsumerId id) const {
  const QueueConsumer* consumer = consumers_.find(id);
  return consumer == nullptr ? 0 : consumer->unacked_bytes;
}

void MessageQueue::set_prefetch(ConsumerId id, std::uint16_t count) {
  if (QueueConsumer* consumer = consumers_.find(id)) {
    consumer->prefetch = count;
    consumers_.update(*consumer);
  }
}

bool MessageQueue::pump(MonotonicMs now, std::size_t budget, Effects* effects) {
  expire(now, effects);
  if (selection_) [[unlikely]]
    return pump_selected(now, budget, effects);
  while (!ready_.empty()) {
    if (!consumers_.any_ready()) {
      if (std::exchange(held_back_, false)) enforce_limits(effects);
      return false;
    }
    if (on_hold_) return false;
    if (budget == 0) return true;
    const Entry* front = ready_.front();
    if (front == nullptr) {
      paged_.read_ahead(effects, /*is_awaited=*/true);
      // A page that could not be written has its messages at hand.
      if (ready_.front() == nullptr) return false;
      expire(now, effects);
      continue;
    }
    if (front->redelivered && resume_chosen_wait(*front, now)) [[unlikely]]
      return pump_selected(now, budget, effects);
    if (!may_deliver(*front)) {
      if (front->seq.value > mark_.requested()) mark_.request(kEverything, last_seq_, effects);
      return false;
    }
    QueueConsumer* consumer = consumers_.next();
    if (consumer == nullptr) return false;
    deliver(*consumer, ready_.pop_front(), effects);
    if (paged_.count() > 0) paged_.read_ahead(effects);
    --budget;
  }
  held_back_ = false;
  return false;
}

bool MessageQueue::ready_to_get(MonotonicMs now, Effects* effects) {
  last_used_ = now;
  expire(now, effects);
  const Entry* front = nullptr;
  while (front == nullptr) {
    if (ready_.empty() || settings_.paused) return true;
    if (has_too_many_held()) return held_deaths_->room != Room::kSoon;
    if (selection_) {
      const Selection::Found found = selection_->find_for_get(now, effects);
      if (found.entry == nullptr) return !found.pending;
      front = found.entry;
    } else {
      paged_.read_ahead(effects, /*is_awaited=*/true);
      front = ready_.front();
    }
    if (front == nullptr) return false;
    // Loading a page can let more messages expire. get() must find the message checked here.
    const std::uint64_t ready_before = ready_.size();
    expire(now, effects);
    if (ready_.size() < ready_before || resume_chosen_wait(*front, now)) front = nullptr;
  }
  if (may_deliver(*front)) return true;
  if (front->seq.value > mark_.requested()) {
    mark_.request(consumers_.empty() ? last_seq_ + kMarkAhead : kEverything, last_seq_, effects);
  }
  return false;
}

std::optional<Got> MessageQueue::get(bool no_ack, MonotonicMs now, Effects* effects,
                                     std::uint32_t frame_max) {
  last_used_ = now;
  expire(now, effects);
  if (settings_.paused || has_too_many_held()) return std::nullopt;
  const Selection::Found found =
      selection_ ? selection_->find_for_get(now, effects) : Selection::Found{ready_.front()};
  const Entry* next = found.entry;
  if (next == nullptr) return std::nullopt;
  MessageRef message =
      fitted(next->redelivered ? without_retry_time(next->message) : next->message, frame_max);
  if (message == nullptr) return Got{.seq = next->seq, .message = next->message, .withheld = true};
  Entry entry = selection_ ? selection_->take(found, now) : ready_.pop_front();
  Got got{entry.seq,     std::move(message), entry.redelivered, entry.delivery_count,
          ready_.size(), entry.appended};
  if (entry.appended) mark_.note_delivered(entry.seq.value);
  if (no_ack) {
    acknowledge(entry, effects);
  } else {
    hold(std::move(entry), ConsumerId{});
  }
  if (paged_.count() > 0 && !selection_) paged_.read_ahead(effects);
  return got;
}

std::uint64_t MessageQueue::purge(Effects* effects) {
  return drop_ready(DiscardReason::kPurged, effects);
}

std::uint64_t MessageQueue::drop_ready(DiscardReason reason, Effects* effects) {
  const std::uint64_t count = ready_.size();
  count_discard({reason, count});
  // The selection need not follow each message.
  auto selection = std::move(selection_);
  unlimited_returns_.reset();
  paged_.purge(deduplication_.get(), effects);
  while (!ready_.empty()) forget(ready_.pop_front(), std::nullopt, effects);
  selection_ = std::move(selection);
  if (selection_) {
    selection_->cancel_retries();
    selection_->sweep();
  }
  deadlines_.clear();
  return count;
}

std::uint64_t MessageQueue::clear_for_deletion(Effects* effects) {
  for (const auto& consumer : consumers_.all()) {
    Effect effect;
    effect.kind = Effect::Kind::kCancelConsumer;
    effect.consumer = consumer->id;
    effect.cookie = consumer->cookie;
    effects->push_back(std::move(effect));
  }
  selection_.reset();
  consumers_.clear();
  flush_held_deaths(effects);
  const auto unacked = std::exchange(unacked_, {});
  for (const auto& [seq, held] : unacked) drop(held.entry, {DiscardReason::kQueueDeleted}, effects);
  unacked_bytes_ = 0;
  held_deaths_.reset();
  std::exchange(dead_, {}).for_each(
      [&](const Entry& entry) { drop(entry, {DiscardReason::kQueueDeleted}, effects); });
  return drop_ready(DiscardReason::kQueueDeleted, effects);
}

QueueCounts MessageQueue::counts() const {
  QueueCounts counts{ready_.size(),  unacked_.size(), consumers_.size(), ready_.body_bytes(),
                     unacked_bytes_, paged_.count(),  dead_.size(),      waiting_count_};
  counts.waiting_awaits_disk = waiting_awaits_disk_;
  counts.waiting_bytes = waiting_bytes_;
  if (held_deaths_) [[unlikely]] {
    counts.unacked -= held_deaths_->count;
    counts.unacked_bytes -= held_deaths_->body_bytes;
    counts.dead += held_deaths_->count;
    counts.awaits_disk = held_deaths_->room == Room::kNoDisk;
    counts.is_forwarding = held_deaths_->room == Room::kSoon;
  }
  return counts;
}

bool MessageQueue::has_exclusive_consumer() const {
  return consumers_.has_exclusive();
}

const config::QueueSettings& MessageQueue::settings() const {
  return settings_;
}

}  // namespace leveret::queue
