#include <algorithm>
#include <utility>
#include <vector>

#include "protocol/base/assert.h"
#include "queue/message_queue.h"

// Settlements, expiry, changes of the settings, and messages that come back from the disk.
namespace leveret::queue {
namespace {

constexpr std::string_view kCannotReceive =
    "the subscriber lacks the permission, or cannot receive such a message";

std::optional<Amendment> copy_of(const Amendment* amendment) {
  return amendment == nullptr ? std::nullopt : std::optional(*amendment);
}

void amend_entry(Entry& entry, const Amendment& amendment) {
  MessageRef edited = amendment.edit ? amendment.edit(*entry.message) : nullptr;
  if (edited == nullptr) return;
  LEVERET_ASSERT(edited->body_size() == entry.message->body_size());
  entry.message = std::move(edited);
}

}  // namespace

void MessageQueue::amend_dying(Entry& entry, const Amendment& amendment) {
  amend_entry(entry, amendment);
  // The message may have to wait, and must not be replaced with the copy in its page then.
  if (Page* page = parts_.paged.page_of(entry)) page->amended = true;
}

void MessageQueue::settle(SettleKind kind, std::span<const MessageSeq> seqs, MonotonicMs now,
                          Effects* effects, const Amendment* amendment) {
  const SettleRule& rule = rule_of(kind);
  if (rule.fate == Fate::kAcknowledge) {
    for (const MessageSeq seq : seqs) ack(seq, effects);
  } else if (rule.fate == Fate::kRequeue) {
    requeue(seqs, rule.attempt, now, effects, amendment);
  } else if (rule.fate == Fate::kPutBack) {
    for (const MessageSeq seq : seqs) undeliver(seq, rule.marks_redelivered);
    if (rule.marks_redelivered) limits_.enforce(effects);
  } else if (rule.fate == Fate::kDeadLetter &&
             (rule.is_answer || parts_.settings.dead_letter_exchange)) {
    for (const MessageSeq seq : seqs) reject(seq, effects, amendment);
  } else {
    const Discard why{.intended = rule.fate == Fate::kDrop, .because = kCannotReceive};
    for (const MessageSeq seq : seqs) {
      if (const auto unacked = parts_.unacked.take(seq)) {
        departures_.drop(unacked->entry, why, effects);
      } else if (const auto message = end_delivery(seq)) {
        if (why.intended || !departures_.keeps(why.reason)) {
          departures_.drop(parts_.paged.remove_offloaded(seq.value, effects), why, effects);
        } else {
          settle_after_read(seq, *message, {}, effects);
        }
      }
    }
  }
}

void MessageQueue::ack(MessageSeq seq, Effects* effects) {
  if (const auto unacked = parts_.unacked.take(seq)) {
    departures_.acknowledge(unacked->entry, effects);
  } else if (end_delivery(seq)) {
    departures_.acknowledge(parts_.paged.remove_offloaded(seq.value, effects), effects);
  }
}

void MessageQueue::reject(MessageSeq seq, Effects* effects, const Amendment* amendment) {
  if (auto unacked = parts_.unacked.take(seq)) {
    if (amendment != nullptr) amend_dying(unacked->entry, *amendment);
    held_.discard(unacked->entry, DeadLetterReason::kRejected, effects);
  } else if (const auto message = end_delivery(seq)) {
    discard_offloaded(seq, *message, DeadLetterReason::kRejected, amendment, effects);
  }
}

template <typename Returned>
bool MessageQueue::count_return(Returned& message, ReturnKind kind) const {
  message.redelivered = true;
  if (!counts_return(kind)) return true;
  ++message.delivery_count;
  if (kind != ReturnKind::kFailed && message.plain_returns < UINT16_MAX) ++message.plain_returns;
  const std::int64_t limit = parts_.settings.delivery_limit.value_or(-1);
  return limit < 0 || std::cmp_less_equal(message.delivery_count, limit);
}

void MessageQueue::requeue(std::span<const MessageSeq> seqs, ReturnKind kind, MonotonicMs now,
                           Effects* effects, const Amendment* amendment) {
  make_ready(seqs, kind, now, effects, amendment);
  limits_.enforce(effects);
}

void MessageQueue::make_ready(std::span<const MessageSeq> seqs, ReturnKind kind, MonotonicMs now,
                              Effects* effects, const Amendment* amendment) {
  bool groups_changed = false;
  for (MessageSeq seq : seqs) {
    auto unacked = parts_.unacked.take(seq);
    if (!unacked) {
      requeue_offloaded(seq, kind, now, amendment, effects);
      continue;
    }
    Entry entry = std::move(unacked->entry);
    if (amendment != nullptr) {
      const Entry before = entry;
      amend_entry(entry, *amendment);
      groups_changed |= parts_.selection && !parts_.selection->have_same_group(before, entry);
    }
    if (!count_return(entry, kind)) {
      held_.discard(entry, DeadLetterReason::kDeliveryLimit, effects);
      continue;
    }
    const std::optional<MonotonicMs> due = schedule_retry(entry, kind, amendment, now);
    if (!due && parts_.settings.returns_give_way() &&
        (!counts_return(kind) || parts_.settings.delivery_limit.value_or(-1) < 0))
      count_unlimited_return(entry, now);
    if (entry.appended) store_requeued(entry, amendment != nullptr, effects);
    if (Page* page = amendment == nullptr ? nullptr : parts_.paged.page_of(entry))
      page->amended = true;
    put_back(std::move(entry), due);
  }
  if (groups_changed) parts_.selection->regroup(parts_.unacked_in_groups());
}

std::optional<MonotonicMs> MessageQueue::schedule_retry(Entry& entry, ReturnKind kind,
                                                        const Amendment* amendment,
                                                        MonotonicMs now) {
  if (amendment != nullptr && amendment->retry_at) {
    if (*amendment->retry_at <= now) return std::nullopt;
    const MonotonicMs due = std::min(*amendment->retry_at, now + kRetryDelayMax);
    parts_.start_selection(now);
    write_chosen_retry_time(entry, due);
    return due;
  }
  if (!parts_.selection || kind == ReturnKind::kUnprocessed) return std::nullopt;
  const auto delay = retry_delay(parts_.settings, kind == ReturnKind::kFailed, entry.delivery_count,
                                 entry.seq.value + static_cast<std::uint64_t>(now));
  if (delay <= 0) return std::nullopt;
  if (entry.appended) write_retry_time(entry, now + delay);
  return now + delay;
}

void MessageQueue::store_requeued(Entry& entry, bool is_amended, Effects* effects) {
  // On a full disk the amendment stays in memory, because a stuck journal would stop all consumers.
  if (is_amended && parts_.budget.claim_rewrite(*entry.message, /*frees_file=*/false))
    return parts_.paged.append_again(entry, effects);
  if (parts_.settings.uses_delivery_count()) parts_.paged.store_return(entry, effects);
}

void MessageQueue::put_back(Entry entry, std::optional<MonotonicMs> due) {
  // Also without a selection: a later one must not replace the entry with the copy in its page.
  parts_.paged.note_changed(entry);
  if (parts_.selection) parts_.selection->note_returned(entry, due);
  if (limits_.expendable())
    limits_.expendable()->note_returned(parts_.ready.level_of(*entry.message), entry.seq);
  if (parts_.deduplication)
    parts_.deduplication->add(*entry.message, entry.seq);  // see release_value()
  parts_.paged.due().add_deadline(entry);
  parts_.ready.put_back(std::move(entry));
}

void MessageQueue::undeliver(MessageSeq seq, bool marks_redelivered) {
  if (auto unacked = parts_.unacked.take(seq)) {
    unacked->entry.redelivered |= marks_redelivered;
    put_back(std::move(unacked->entry));
  } else if (auto message = end_delivery(seq)) {
    message->redelivered = message->redelivered || marks_redelivered;
    put_back(seq, *message);
  }
}

std::optional<Offloaded> MessageQueue::end_delivery(MessageSeq seq) {
  const Offloaded* found = parts_.paged.find_offloaded(seq.value);
  if (found == nullptr || found->state != Offloaded::State::kUnacked) return std::nullopt;
  Offloaded message = *found;
  parts_.unacked.give_credit_back(ConsumerId(std::exchange(message.detail, 0)));
  return message;
}

void MessageQueue::requeue_offloaded(MessageSeq seq, ReturnKind kind, MonotonicMs now,
                                     const Amendment* amendment, Effects* effects) {
  std::optional<Offloaded> message = end_delivery(seq);
  if (!message) return;
  const bool stores_count = parts_.settings.uses_delivery_count() &&
                            parts_.paged.page_of(*message).appended.contains(seq.value);
  // A retry time is written into the message.
  if (amendment != nullptr || (has_retries(parts_.settings) && kind != ReturnKind::kUnprocessed) ||
      (stores_count && !parts_.budget.may_store_return_in_page()))
    return settle_after_read(seq, *message, {kind, copy_of(amendment), now}, effects);
  if (!count_return(*message, kind))
    return discard_offloaded(seq, *message, DeadLetterReason::kDeliveryLimit, nullptr, effects);
  if (stores_count) parts_.paged.store_return(seq, *message, effects);
  put_back(seq, *message);
}

void MessageQueue::put_back(MessageSeq seq, Offloaded message) {
  const Page& page = parts_.paged.page_of(message);
  message.state = Offloaded::State::kReady;
  parts_.paged.offloaded()->replace(seq.value, message);
  parts_.paged.due().note_deadline(page);
  if (parts_.selection) parts_.selection->note_returned(MessagePlace::of(seq.value, page.level));
  if (limits_.expendable()) limits_.expendable()->note_returned(page.level, seq);
}

void MessageQueue::discard_offloaded(MessageSeq seq, Offloaded message, DeadLetterReason reason,
                                     const Amendment* amendment, Effects* effects) {
  if (!held_.needs_message(reason))
    return departures_.dead_letter(parts_.paged.remove_offloaded(seq.value, effects), reason,
                                   effects);
  OffloadedMessages& offloaded = *parts_.paged.offloaded();
  message.state = Offloaded::State::kDying;
  if (amendment != nullptr) message.detail = offloaded.add_settlement({.amendment = *amendment});
  offloaded.replace(seq.value, message);
  held_.discard_offloaded(seq, reason, effects);
}

void MessageQueue::settle_after_read(MessageSeq seq, Offloaded message,
                                     PendingSettlement settlement, Effects* effects) {
  OffloadedMessages& offloaded = *parts_.paged.offloaded();
  message.state = Offloaded::State::kSettling;
  message.detail = offloaded.add_settlement(std::move(settlement));
  offloaded.replace(seq.value, message);
  if (offloaded.totals(message.state).count == 1) read_for_settlements(effects);
}

void MessageQueue::read_for_settlements(Effects* effects) {
  if (const Offloaded* next =
          parts_.paged.find_offloaded(parts_.paged.offloaded()->first_settling()))
    request_read(parts_.paged.page_of(*next), effects);
}

void MessageQueue::read_dead_letters(Effects* effects) {
  const OffloadedMessages& offloaded = *parts_.paged.offloaded();
  std::uint64_t seq = offloaded.first_dead(dead_read_up_to_ + 1);
  if (seq == kEverything) seq = offloaded.first_dead(0);
  if (const Offloaded* next = parts_.paged.find_offloaded(seq))
    request_read(parts_.paged.page_of(*next), effects);
}

void MessageQueue::reload(Page& page, const std::vector<LoadedMessage>& messages, MonotonicMs now,
                          std::string_view because, Effects* effects) {
  using enum Offloaded::State;
  OffloadedMessages& offloaded = *parts_.paged.offloaded();
  const bool survey_only = std::exchange(page.survey_only, false);
  const bool learns_values = std::exchange(page.values_unknown, false) && parts_.deduplication;
  const bool has_dead_letters = page.is_dead;
  page.fetched = false;
  if (has_dead_letters) dead_read_up_to_ = page.alive.last();
  std::vector<std::pair<MessageSeq, std::shared_ptr<const PendingSettlement>>> settlements;
  // The page is gone when its last message is.
  SeqSet(page.alive).for_each([&](std::uint64_t number) {
    const MessageSeq seq(number);
    const Offloaded* found = offloaded.find(number);
    if (found == nullptr) return;
    const Offloaded message = *found;
    const LoadedMessage* loaded = find_loaded(messages, seq);
    if (loaded != nullptr && learns_values) parts_.deduplication->add(*loaded->message, seq);
    if (message.state == kUnacked || (survey_only && loaded != nullptr)) return;
    if (loaded == nullptr) {
      if (message.state == kDying) held_.note_lost(message.body_size);
      if (message.state == kDead) parts_.dead.forget_offloaded(message.body_size);
      departures_.count_discard({.because = because, .can_be_kept = false});
      return departures_.forget(parts_.paged.remove_offloaded(number, effects), {}, effects);
    }
    Entry entry = parts_.paged.entry_of(message, *loaded);
    const auto pending = message.state == kSettling || message.state == kDying
                             ? offloaded.settlement(message.detail)
                             : nullptr;
    offloaded.take(number);
    if (message.state == kReady) {
      parts_.paged.note_changed(entry);
      // See release_value().
      if (parts_.deduplication) parts_.deduplication->add(*entry.message, seq);
      parts_.paged.due().add_deadline(entry);
      parts_.ready.put_back(std::move(entry));
    } else if (message.state == kDead) {
      parts_.dead.reload(entry, static_cast<DeadLetterReason>(message.detail));
    } else if (message.state == kDying) {
      if (pending && pending->amendment) amend_dying(entry, *pending->amendment);
      parts_.unacked.add(std::move(entry), Unacked::kHeldDeath);
    } else {
      parts_.unacked.add(std::move(entry), ConsumerId{});
      settlements.emplace_back(seq, pending);
    }
  });
  if (parts_.selection && parts_.selection->has_incomplete_groups())
    parts_.selection->regroup(parts_.unacked_in_groups());
  for (const auto& [seq, pending] : settlements) {
    if (pending->requeue) {
      make_ready({&seq, 1}, *pending->requeue, pending->returned_at, effects,
                 pending->amendment ? &*pending->amendment : nullptr);
    } else if (const auto unacked = parts_.unacked.take(seq)) {
      departures_.drop(unacked->entry, {.because = kCannotReceive}, effects);
    }
  }
  read_for_settlements(effects);
  if (held_.waiting() && held_.waiting()->awaits_page) held_.release(now, effects);
  if (has_dead_letters) parts_.dead.retry_at_once(now, effects);
}

void MessageQueue::apply_settings(const config::QueueSettings& settings, MonotonicMs now,
                                  Effects* effects) {
  const bool ttl_changed = settings.message_ttl_ms != parts_.settings.message_ttl_ms ||
                           settings.earlier_ttls != parts_.settings.earlier_ttls;
  // As in RabbitMQ, a queue that was idle before has all of its new time.
  if (settings.expires_ms != parts_.settings.expires_ms) parts_.last_used = now;
  const bool groups_changed = settings.group_by != parts_.settings.group_by ||
                              settings.groups_take_turns() != parts_.settings.groups_take_turns();
  const bool deduplication_changed = settings.deduplicates != parts_.settings.deduplicates;
  const bool had_retries = has_retries(parts_.settings);
  if (settings.max_length != parts_.settings.max_length ||
      settings.max_length_bytes != parts_.settings.max_length_bytes)
    parts_.tolerated = {};
  parts_.settings = settings;
  held_.review_pause();
  if (parts_.settings.paused) parts_.held_back = false;
  parts_.apply_deduplication();
  if (deduplication_changed) parts_.paged.survey().start(settings.deduplicates, effects);
  apply_selection_settings(groups_changed, had_retries, now);
  if (ttl_changed) {
    parts_.deadlines.clear();
    parts_.paged.due().review_deadlines();
    parts_.ready.for_each([this](Entry& entry) {
      entry.expires_at = expiry(parts_.settings, *entry.message, entry.published_at);
      parts_.deadlines.add_entry(entry);
    });
    for (auto& [seq, unacked] : parts_.unacked) {
      unacked.entry.expires_at =
          expiry(parts_.settings, *unacked.entry.message, unacked.entry.published_at);
    }
  }
  expire(now, effects);
  limits_.enforce(effects);
  if (parts_.paged.offloaded()) read_dead_letters(effects);
  parts_.dead.retry_at_once(now, effects);
}

void MessageQueue::expire(MonotonicMs now, Effects* effects) {
  PageExpiry::DuePoint limit{now + 1, 0};
  // Without room, expired messages stay in their places unless a client could get them.
  const auto may_stay = [&] {
    return parts_.settings.delays || held_.pauses_queue() ||
           (!parts_.selection && parts_.ready.front() == nullptr) ||
           (!parts_.consumers.any_ready() && parts_.last_used != now);
  };
  if (held_.waiting()) [[unlikely]] {
    if (may_stay()) return;
    if (held_.waiting()->room == Room::kSoon)
      limit = std::min(parts_.paged.due().unread_due(), limit);
  } else {
    if (parts_.paged.due().deadline() <= now) parts_.paged.due().look_at_due_pages(now, effects);
    // They expire in their order, wherever they are, so that dead letters come in order, too.
    limit = std::min(parts_.paged.due().unread_due(), limit);
  }
  while (const auto due = parts_.deadlines.take_before(limit.at, MessageSeq(limit.seq))) {
    if (parts_.held_back && parts_.consumers.any_ready()) {
      // It would have been delivered before it expired, and so would all others.
      parts_.deadlines.add(*due);
      expires_next_at_ = now + 1;
      return;
    }
    if (const auto entry = parts_.ready.take(due->seq, due->priority)) {
      held_.discard(*entry, DeadLetterReason::kExpired, effects);
    } else {
      held_.expire_in_page(due->seq, effects);
    }
    if (held_.waiting() && may_stay()) return;
  }
}

std::optional<MonotonicMs> MessageQueue::soonest_deadline() const {
  std::optional<MonotonicMs> next = parts_.deadlines.next();
  if (next) next = std::max(*next, expires_next_at_);
  next = held_.waiting() ? held_.waiting()->retry_at : parts_.paged.due().next_look(next);
  if (parts_.dead.retry_at() != kNever)
    next = std::min(next.value_or(kNever), parts_.dead.retry_at());
  if (parts_.selection && parts_.selection->next_wait_end() != kNever)
    next = std::min(next.value_or(kNever), parts_.selection->next_wait_end());
  if (parts_.settings.expires_ms && parts_.consumers.empty() && !held_.has_due_letters()) {
    const MonotonicMs unused_at = parts_.last_used + *parts_.settings.expires_ms;
    next = next ? std::min(*next, unused_at) : unused_at;
  }
  return next;
}

void MessageQueue::on_timer(MonotonicMs now, Effects* effects) {
  if (held_.waiting()) {
    held_.release(now, effects);
    if (!parts_.held_back) limits_.enforce(effects);
  }
  expire(now, effects);
  if (parts_.selection) parts_.selection->end_waits(now);
  if (parts_.dead.retry_at() <= now && parts_.paged.offloaded()) read_dead_letters(effects);
  parts_.dead.retry(now, effects);
  if (!parts_.settings.expires_ms || !parts_.consumers.empty() || held_.has_due_letters()) return;
  if (parts_.last_used + *parts_.settings.expires_ms > now) return;
  Effect effect;
  effect.kind = Effect::Kind::kExpired;
  effects->push_back(std::move(effect));
  // Once is enough; if the deletion does not come about, the clock starts again.
  parts_.last_used = now;
}

bool MessageQueue::remove(const Entry& shown, Effects* effects, bool moved) {
  std::optional<Entry> entry = parts_.ready.take(shown.seq, shown.message->priority());
  if (!entry) entry = parts_.paged.take(shown);
  if (entry && moved) departures_.acknowledge(*entry, effects);
  if (entry && !moved) departures_.drop(*entry, {DiscardReason::kPurged}, effects);
  return entry.has_value();
}

void MessageQueue::restore(RestoredQueue restored, Effects* effects) {
  const auto first =
      std::ranges::find_if(restored.pages, [](const Page& it) { return it.count > 0; });
  if (first != restored.pages.end()) parts_.use_implicit_priorities(first->implicit_priorities);
  parts_.last_seq = restored.last_seq;
  departures_.count_entered(restored.entries.size() - parts_.last_seq);
  for (const Page& page : restored.pages) departures_.count_entered(page.resident ? 0 : page.count);
  departures_.count_entered(restored.offloaded.size());
  for (auto& [seq, message] : restored.offloaded) {
    const auto reason = KeptDeadLetters::reason_in(message.delivery_count);
    message.state = reason ? Offloaded::State::kDead : Offloaded::State::kReady;
    if (!reason) continue;
    message.detail = static_cast<std::uint64_t>(*reason);
    parts_.dead.restore_offloaded(message.body_size, parts_.last_used);
  }
  parts_.mark.restore(restored.delivered_up_to, parts_.last_seq, effects);
  const auto is_ready = [this](const Entry& entry) {
    if (parts_.dead.restore(entry, parts_.last_used)) return false;
    if (parts_.deduplication) parts_.deduplication->add(*entry.message, entry.seq);
    if (parts_.selection) parts_.selection->note_restored(entry, parts_.last_used);
    return true;
  };
  if (parts_.paged.restore(std::move(restored), is_ready, effects))
    parts_.start_selection(parts_.last_used);
}

void MessageQueue::page_loaded(PageNumber number, std::vector<LoadedMessage> messages,
                               MonotonicMs now, Effects* effects, std::string_view because) {
  if (Page* page = parts_.paged.page_with_offloaded(number)) {
    parts_.paged.page_loaded(number, {}, now, nullptr, effects);
    reload(*page, messages, now, because, effects);
    expire(now, effects);
    if (!parts_.held_back) limits_.enforce(effects);
    return;
  }
  const std::uint64_t ready_before = parts_.ready.size();
  const auto loaded = parts_.paged.page_loaded(number, std::move(messages), now,
                                               parts_.deduplication.get(), effects);
  departures_.count_discard(
      {.count = ready_before - parts_.ready.size(), .because = because, .can_be_kept = false});
  // A message that the disk has lost must not block its group.
  if (parts_.selection && parts_.ready.size() < ready_before) parts_.selection->sweep();
  if (loaded != PagedMessages::Loaded::kInVain) expire(now, effects);
  if (loaded == PagedMessages::Loaded::kForSurvey && !parts_.held_back) limits_.enforce(effects);
  // A selection may have had too many pages under way to ask for the one that a limit needs.
  if (loaded == PagedMessages::Loaded::kIntoMemory || (parts_.selection && !parts_.held_back))
    limits_.enforce(effects);
}

}  // namespace leveret::queue
