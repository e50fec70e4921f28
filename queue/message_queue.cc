#include "queue/message_queue.h"

#include <algorithm>
#include <utility>

#include "queue/message/message_headers.h"

namespace leveret::queue {
namespace {

// Where basic.get is used without consumers, so many messages to come are marked with those that
// are there, so that not every get has to wait for a disk.
constexpr std::uint64_t kMarkAhead = 4096;

}  // namespace

MessageQueue::MessageQueue(const QueueOptions& options, MonotonicMs now)
    : durable_(options.durable), auto_delete_(options.auto_delete), parts_(options, now) {}

PublishResult MessageQueue::publish(const MessageRef& message, MonotonicMs now, bool unwritten,
                                    Effects* effects, Admission admission) {
  Entry entry;
  entry.message = message;
  entry.published_at = now;
  anticipate_deliveries(now, effects);
  if (admission != Admission::kReserved &&
      !limits_.admit(entry, admission == Admission::kPastLimits, effects))
    return PublishResult::kRejected;
  if (parts_.deduplication &&
      !parts_.deduplication->enter(*message, MessageSeq(parts_.last_seq + 1),
                                   stores(*message) && !stores_every_message(parts_.settings))) {
    departures_.count_entered(1);
    departures_.count_discard({DiscardReason::kDuplicate});
    return PublishResult::kDuplicate;
  }
  entry.seq = MessageSeq(++parts_.last_seq);
  QueueConsumer* consumer = nullptr;
  if (parts_.selection) [[unlikely]] {
    consumer = offer(entry, unwritten, effects);
  } else if (parts_.ready.empty() && !on_hold_) {
    consumer = parts_.consumers.next();
  }
  if (stores(*message) &&
      (consumer == nullptr || !consumer->no_ack || !can_be_sent(*message, consumer->frame_max))) {
    if (unwritten) {
      parts_.unwritten.insert(entry.seq.value);
      consumer = nullptr;
    }
    // The mark stands before the message in the journal, so nobody has to wait for it.
    if (consumer != nullptr && parts_.mark.requested() != kEverything) {
      parts_.mark.request(kEverything, parts_.last_seq - 1, effects);
    }
    entry.appended = true;
    entry.journal_file = parts_.paged.journal_file();
    Effect append;
    append.kind = Effect::Kind::kAppend;
    append.seq = entry.seq;
    append.journal_file = entry.journal_file;
    append.published_at = now;
    append.redelivered = parts_.mark.is_pending(parts_.last_seq);
    append.message = message;
    effects->push_back(std::move(append));
  }
  entry.expires_at = expiry(parts_.settings, *message, now);
  if (consumer != nullptr) {
    deliver(*consumer, std::move(entry), effects);
    return PublishResult::kAccepted;
  }
  if (parts_.selection) [[unlikely]] {
    hold_back_for_scans(now);
  } else {
    parts_.held_back = (parts_.ready.empty() || parts_.held_back) && parts_.consumers.any_ready();
  }
  if (entry.expires_at <= now && !parts_.held_back) {
    held_.discard(entry, DeadLetterReason::kExpired, effects);
    return PublishResult::kAccepted;
  }
  storage_.note_waiting(*message);
  if (parts_.settings.implicit_priorities != parts_.ready.has_implicit_priorities()) [[unlikely]]
    parts_.review_priorities();
  parts_.paged.due().add_deadline(entry);
  parts_.ready.push(std::move(entry));
  if (!parts_.held_back) limits_.enforce(effects);
  return PublishResult::kAccepted;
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
  if (entry.redelivered && !parts_.selection) [[unlikely]]
    entry.message = without_retry_time(entry.message);
  effect.message = fitted(entry.message, consumer.frame_max);
  if (effect.message == nullptr) [[unlikely]] {
    effect.message = entry.message;
    effect.withheld = true;
    effects->push_back(std::move(effect));
    return withhold(consumer, std::move(entry));
  }
  effects->push_back(std::move(effect));
  if (entry.appended) parts_.mark.note_delivered(entry.seq.value);
  if (consumer.grants_credit) [[unlikely]] {
    consumer.credit.use();
    parts_.consumers.update(consumer);
  }
  if (consumer.no_ack) {
    departures_.acknowledge(entry, effects);
    return;
  }
  ++consumer.unacked;
  parts_.consumers.update(consumer);
  parts_.unacked.add(std::move(entry), consumer.id);
}

void MessageQueue::withhold(QueueConsumer& consumer, Entry entry) {
  // They stay in memory, so a whole backlog of them must not follow.
  constexpr std::size_t kWithheldMax = 100;
  consumer.withheld.push_back(entry.seq);
  consumer.withheld_too_many = consumer.withheld.size() >= kWithheldMax;
  parts_.consumers.update(consumer);
  parts_.unacked.add(std::move(entry), ConsumerId{});
}

ConsumerId MessageQueue::add_consumer(const ConsumerSpec& spec, MonotonicMs now) {
  parts_.last_used = now;
  QueueConsumer consumer;
  static_cast<ConsumerSpec&>(consumer) = spec;
  if (spec.selector) parts_.start_selection(now);
  return parts_.consumers.add(std::move(consumer)).id;
}

void MessageQueue::remove_consumer(ConsumerId id, MonotonicMs now, Effects* effects) {
  const QueueConsumer* consumer = parts_.consumers.find(id);
  if (consumer == nullptr) return;
  for (const MessageSeq seq : consumer->withheld) undeliver(seq);
  parts_.consumers.remove(id);
  parts_.last_used = now;
  if (!parts_.consumers.empty()) return;
  unmark_rest(effects);
  if (!auto_delete_) return;
  Effect effect;
  effect.kind = Effect::Kind::kUnused;
  effects->push_back(std::move(effect));
}

void MessageQueue::pause_consumer(ConsumerId id) {
  parts_.consumers.change(id, [&](QueueConsumer& it) { it.paused = true; });
}

void MessageQueue::resume_consumer(ConsumerId id) {
  parts_.consumers.change(id, [&](QueueConsumer& it) { it.paused = false; });
}

void MessageQueue::set_prefetch(ConsumerId id, std::uint16_t count) {
  parts_.consumers.change(id, [&](QueueConsumer& it) { it.prefetch = count; });
}

void MessageQueue::grant_credit(ConsumerId id, std::uint64_t total) {
  parts_.consumers.change(id, [&](QueueConsumer& it) { it.credit.grant(total); });
}

Supply MessageQueue::supply_of(ConsumerId id) const {
  const QueueConsumer* consumer = parts_.consumers.find(id);
  if (consumer == nullptr || parts_.ready.empty() || !parts_.consumers.is_served(*consumer))
    return {};
  const bool can_take = consumer->credit.left() > 0 && !consumer->withheld_too_many;
  if (!parts_.selection) return {parts_.ready.size(), can_take};
  return {parts_.ready.size() - std::min(parts_.ready.size(), parts_.selection->delayed()),
          can_take && parts_.selection->has_more_for(*consumer->group)};
}

bool MessageQueue::may_deliver(const Entry& entry) const {
  if (!entry.appended) return true;
  const std::uint64_t seq = entry.seq.value;
  return (parts_.unwritten.empty() || !parts_.unwritten.contains(seq)) && parts_.mark.allows(seq);
}

bool MessageQueue::pump(MonotonicMs now, std::size_t budget, Effects* effects) {
  expire(now, effects);
  if (parts_.selection) [[unlikely]]
    return pump_selected(now, budget, effects);
  while (!parts_.ready.empty()) {
    if (!parts_.consumers.any_ready()) {
      if (std::exchange(parts_.held_back, false)) limits_.enforce(effects);
      return false;
    }
    if (on_hold_) return false;
    if (budget == 0) return true;
    const Entry* front = parts_.ready.front();
    if (front == nullptr) {
      parts_.paged.read_ahead(effects, /*is_awaited=*/true);
      // A page that could not be written has its messages at hand.
      if (parts_.ready.front() == nullptr) return false;
      expire(now, effects);
      continue;
    }
    if (front->redelivered && resume_chosen_wait(*front, now)) [[unlikely]]
      return pump_selected(now, budget, effects);
    if (!may_deliver(*front)) {
      if (front->seq.value > parts_.mark.requested())
        parts_.mark.request(kEverything, parts_.last_seq, effects);
      return false;
    }
    QueueConsumer* consumer = parts_.consumers.next();
    if (consumer == nullptr) return false;
    deliver(*consumer, parts_.ready.pop_front(), effects);
    if (parts_.paged.count() > 0) parts_.paged.read_ahead(effects);
    --budget;
  }
  parts_.held_back = false;
  return false;
}

bool MessageQueue::ready_to_get(MonotonicMs now, Effects* effects) {
  parts_.last_used = now;
  expire(now, effects);
  const Entry* front = nullptr;
  while (front == nullptr) {
    if (parts_.ready.empty() || parts_.settings.paused) return true;
    if (held_.pauses_queue()) return held_.waiting()->room != Room::kSoon;
    if (parts_.selection) {
      const Selection::Found found = parts_.selection->find_for_get(now, effects);
      if (found.entry == nullptr) return !found.pending;
      front = found.entry;
    } else {
      parts_.paged.read_ahead(effects, /*is_awaited=*/true);
      front = parts_.ready.front();
    }
    if (front == nullptr) return false;
    // Loading a page can let more messages expire. get() must find the message checked here.
    const std::uint64_t ready_before = parts_.ready.size();
    expire(now, effects);
    if (parts_.ready.size() < ready_before || resume_chosen_wait(*front, now)) front = nullptr;
  }
  if (may_deliver(*front)) return true;
  if (front->seq.value > parts_.mark.requested()) {
    parts_.mark.request(parts_.consumers.empty() ? parts_.last_seq + kMarkAhead : kEverything,
                        parts_.last_seq, effects);
  }
  return false;
}

std::optional<Got> MessageQueue::get(bool no_ack, MonotonicMs now, Effects* effects,
                                     std::uint32_t frame_max) {
  parts_.last_used = now;
  expire(now, effects);
  if (parts_.settings.paused || held_.pauses_queue()) return std::nullopt;
  const Selection::Found found = parts_.selection ? parts_.selection->find_for_get(now, effects)
                                                  : Selection::Found{parts_.ready.front()};
  const Entry* next = found.entry;
  if (next == nullptr) return std::nullopt;
  MessageRef message =
      fitted(next->redelivered ? without_retry_time(next->message) : next->message, frame_max);
  if (message == nullptr) return Got{.seq = next->seq, .message = next->message, .withheld = true};
  Entry entry = parts_.selection ? parts_.selection->take(found, now) : parts_.ready.pop_front();
  Got got{entry.seq,           std::move(message), entry.redelivered, entry.delivery_count,
          parts_.ready.size(), entry.appended};
  got.plain_returns = entry.plain_returns;
  got.published_at = entry.published_at;
  if (entry.appended) parts_.mark.note_delivered(entry.seq.value);
  if (no_ack) {
    departures_.acknowledge(entry, effects);
  } else {
    parts_.unacked.add(std::move(entry), ConsumerId{});
  }
  if (parts_.paged.count() > 0 && !parts_.selection) parts_.paged.read_ahead(effects);
  return got;
}

std::uint64_t MessageQueue::clear_for_deletion(Effects* effects) {
  for (const auto& consumer : parts_.consumers.all()) {
    Effect effect;
    effect.kind = Effect::Kind::kCancelConsumer;
    effect.consumer = consumer->id;
    effect.cookie = consumer->cookie;
    effects->push_back(std::move(effect));
  }
  parts_.selection.reset();
  parts_.consumers.clear();
  held_.flush(effects);
  Purge all = begin_purge(DiscardReason::kQueueDeleted);
  all.drop_unsettled(effects, /*with_held=*/true);
  return all.drop_all(effects);
}

QueueCounts MessageQueue::counts() const {
  const auto [unacked, unacked_bytes] = parts_.all_unacked();
  QueueCounts counts{parts_.ready.size(),       unacked,       parts_.consumers.size(),
                     parts_.ready.body_bytes(), unacked_bytes, parts_.paged.count(),
                     parts_.dead.size()};
  counts.dead_bytes = parts_.dead.body_bytes();
  if (const OffloadedMessages* offloaded = parts_.paged.offloaded()) [[unlikely]] {
    counts.offloaded = offloaded->totals(Offloaded::State::kUnacked).count +
                       offloaded->totals(Offloaded::State::kSettling).count;
  }
  limits_.add_waiting_to(&counts);
  if (const HeldDeaths::Waiting* held = held_.waiting()) [[unlikely]] {
    counts.unacked -= held->count;
    counts.unacked_bytes -= held->body_bytes;
    counts.dead += held->count;
    counts.dead_bytes += held->body_bytes;
    counts.awaits_disk = held->room == Room::kNoDisk;
    counts.is_forwarding = held->room == Room::kSoon;
  }
  return counts;
}

}  // namespace leveret::queue
