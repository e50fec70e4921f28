#include <algorithm>
#include <utility>
#include <vector>

#include "protocol/base/assert.h"
#include "queue/message_queue.h"

// Settlements, expiry and changes of the settings of a queue.
namespace leveret::queue {
namespace {

// What the list of unacked messages may keep when there are few.
constexpr std::size_t kUnackedRoom = 4096;

void amend_entry(Entry& entry, const Amendment& amendment) {
  MessageRef edited = amendment.edit ? amendment.edit(*entry.message) : nullptr;
  if (edited == nullptr) return;
  LEVERET_ASSERT(edited->body_size() == entry.message->body_size());
  entry.message = std::move(edited);
}

}  // namespace

std::optional<MessageQueue::Unacked> MessageQueue::take_unacked(MessageSeq seq) {
  const auto at = unacked_.find(seq.value);
  if (at == unacked_.end()) return std::nullopt;
  Unacked unacked = std::move(at->second);
  unacked_.erase(at);
  // A consumer without a prefetch count may have had millions.
  const std::size_t room = unacked_.bucket_count();
  if (room > kUnackedRoom && unacked_.size() < room / 16) unacked_.rehash(unacked_.size() * 4);
  unacked_bytes_ -= unacked.entry.message->body_size();
  give_credit(unacked);
  return unacked;
}

void MessageQueue::give_credit(const Unacked& unacked) {
  if (unacked.consumer == ConsumerId{}) return;
  if (QueueConsumer* consumer = consumers_.find(unacked.consumer)) {
    --consumer->unacked;
    consumer->unacked_bytes -= memory_of(*unacked.entry.message);
    consumers_.update(*consumer);
  }
}

void MessageQueue::ack(MessageSeq seq, Effects* effects) {
  if (const auto unacked = take_unacked(seq)) acknowledge(unacked->entry, effects);
}

void MessageQueue::reject(MessageSeq seq, Effects* effects, const Amendment* amendment) {
  if (auto unacked = take_unacked(seq)) {
    if (amendment != nullptr) amend_entry(unacked->entry, *amendment);
    discard(unacked->entry, DeadLetterReason::kRejected, effects);
  }
}

void MessageQueue::give_up(MessageSeq seq, bool intended, Effects* effects) {
  if (!intended && settings_.dead_letter_exchange) return reject(seq, effects);
  if (const auto unacked = take_unacked(seq)) {
    drop(unacked->entry,
         {.intended = intended,
          .because = "the subscriber lacks the permission, or cannot receive such a message"},
         effects);
  }
}

void MessageQueue::requeue(std::span<const MessageSeq> seqs, ReturnKind kind, MonotonicMs now,
                           Effects* effects, const Amendment* amendment) {
  const bool counts = kind == ReturnKind::kFailed ||
                      (kind == ReturnKind::kReturned && !settings_.counts_only_failures);
  bool groups_changed = false;
  for (MessageSeq seq : seqs) {
    auto unacked = take_unacked(seq);
    if (!unacked) continue;
    Entry entry = std::move(unacked->entry);
    entry.redelivered = true;
    if (amendment != nullptr) {
      const Entry before = entry;
      amend_entry(entry, *amendment);
      groups_changed |= selection_ && !selection_->have_same_group(before, entry);
    }
    if (counts) ++entry.delivery_count;
    if (counts && kind != ReturnKind::kFailed && entry.plain_returns < UINT16_MAX)
      ++entry.plain_returns;
    if (counts && settings_.delivery_limit && *settings_.delivery_limit >= 0 &&
        entry.delivery_count > static_cast<std::uint64_t>(*settings_.delivery_limit)) {
      discard(entry, DeadLetterReason::kDeliveryLimit, effects);
      continue;
    }
    const std::optional<MonotonicMs> due = schedule_retry(entry, kind, amendment, now);
    if (!due && settings_.returns_give_way() &&
        (!counts || settings_.delivery_limit.value_or(-1) < 0))
      count_unlimited_return(entry, now);
    if (entry.appended) store_requeued(entry, amendment != nullptr, effects);
    if (Page* page = amendment == nullptr ? nullptr : paged_.page_of(entry)) page->amended = true;
    put_back(std::move(entry), due);
  }
  if (groups_changed) selection_->regroup(unacked_in_groups());
  enforce_limits(effects);
}

std::optional<MonotonicMs> MessageQueue::schedule_retry(Entry& entry, ReturnKind kind,
                                                        const Amendment* amendment,
                                                        MonotonicMs now) {
  if (amendment != nullptr && amendment->retry_at) {
    if (*amendment->retry_at <= now) return std::nullopt;
    const MonotonicMs due = std::min(*amendment->retry_at, now + kRetryDelayMax);
    start_selection(now);
    write_chosen_retry_time(entry, due);
    return due;
  }
  if (!selection_ || kind == ReturnKind::kUnprocessed) return std::nullopt;
  const auto delay = retry_delay(settings_, kind == ReturnKind::kFailed, entry.delivery_count,
                                 entry.seq.value + static_cast<std::uint64_t>(now));
  if (delay <= 0) return std::nullopt;
  if (entry.appended) write_retry_time(entry, now + delay);
  return now + delay;
}

void MessageQueue::store_requeued(Entry& entry, bool is_amended, Effects* effects) {
  // On a full disk the amendment stays in memory, because a stuck journal would stop all consumers.
  if (is_amended && budget_.claim_rewrite(*entry.message, /*frees_file=*/false))
    return paged_.append_again(entry, effects);
  if (settings_.uses_delivery_count()) paged_.store_return(entry, effects);
}

void MessageQueue::put_back(Entry entry, std::optional<MonotonicMs> due) {
  // Also without a selection: a later one must not replace the entry with the copy in its page.
  paged_.note_changed(entry);
  if (selection_) selection_->note_returned(entry, due);
  if (expendable_) expendable_->note_returned(entry);
  if (deduplication_) deduplication_->add(*entry.message, entry.seq);  // see release_value()
  paged_.add_deadline(entry);
  ready_.put_back(std::move(entry));
}

void MessageQueue::release(std::span<const MessageSeq> seqs, Effects* effects) {
  for (MessageSeq seq : seqs) {
    const auto at = unacked_.find(seq.value);
    if (at == unacked_.end()) continue;
    at->second.entry.redelivered = true;
    undeliver(seq);
  }
  enforce_limits(effects);
}

void MessageQueue::undeliver(MessageSeq seq) {
  auto unacked = take_unacked(seq);
  if (!unacked) return;
  put_back(std::move(unacked->entry));
}

void MessageQueue::apply_settings(const config::QueueSettings& settings, MonotonicMs now,
                                  Effects* effects) {
  const bool ttl_changed = settings.message_ttl_ms != settings_.message_ttl_ms;
  // As in RabbitMQ, a queue that was idle before has all of its new time.
  if (settings.expires_ms != settings_.expires_ms) last_used_ = now;
  const bool groups_changed = settings.group_by != settings_.group_by ||
                              settings.groups_take_turns() != settings_.groups_take_turns();
  const bool deduplication_changed = settings.deduplicates != settings_.deduplicates;
  const bool had_retries = has_retries(settings_);
  settings_ = settings;
  limit_held_deaths();
  if (settings_.paused) held_back_ = false;
  apply_deduplication();
  if (deduplication_changed) paged_.start_survey(effects);
  apply_selection_settings(groups_changed, had_retries, now);
  if (ttl_changed) {
    deadlines_.clear();
    paged_.review_deadlines();
    ready_.for_each([this](Entry& entry) {
      entry.expires_at = expiry(settings_, *entry.message, entry.published_at);
      if (entry.expires_at == kNever) return;
      deadlines_.add({entry.expires_at, entry.seq, entry.message->priority()});
    });
    for (auto& [seq, unacked] : unacked_) {
      unacked.entry.expires_at =
          expiry(settings_, *unacked.entry.message, unacked.entry.published_at);
    }
  }
  expire(now, effects);
  enforce_limits(effects);
  dead_.retry_at_once(now, effects);
}

void MessageQueue::apply_deduplication() {
  if (settings_.deduplicates == (deduplication_ != nullptr)) return;
  deduplication_.reset();
  if (!settings_.deduplicates) return;
  deduplication_ = std::make_unique<Deduplication>(
      [this] { return paged_.read_unknown_values(*deduplication_); });
  ready_.for_each([this](const Entry& entry) { deduplication_->add(*entry.message, entry.seq); });
  for (const auto& [seq, unacked] : unacked_) {
    deduplication_->add(*unacked.entry.message, unacked.entry.seq);
  }
  paged_.for_each_page([this](const Page& page) {
    if (page.resident || page.run == nullptr) return;
    for (const Entry& entry : paged_.alive_in_run(page)) {
      deduplication_->add(*entry.message, entry.seq);
    }
  });
}

void MessageQueue::touch(MonotonicMs now) {
  last_used_ = now;
}

std::optional<Effect> MessageQueue::dead_letter_moved(MessageSeq seq, MonotonicMs now,
                                                      Effects* effects) {
  const std::optional<Entry> entry = dead_.take(seq, now);
  if (!entry) return std::nullopt;
  ++balance_.dead_lettered;
  if (!unwritten_.empty()) unwritten_.erase(seq.value);
  Effect settle;
  settle.kind = Effect::Kind::kSettle;
  settle.seq = seq;
  settle.appended = entry->appended;
  settle.journal_file = paged_.needed_journal_file(*entry);
  paged_.settle_in_page(*entry, effects);
  return settle;
}

void MessageQueue::dead_letter_failed(MessageSeq seq, MonotonicMs now, Effects* effects) {
  KeptDeadLetters::Letter* letter = dead_.find_under_way(seq);
  if (letter == nullptr) return;
  if (!settings_.keeps_dead_letters()) {
    const Entry entry = letter->entry;
    const auto settle = dead_letter_moved(seq, now, effects);
    --balance_.dead_lettered;
    count_discard({.because = "the queue no longer keeps dead letters that it cannot forward"});
    const std::size_t first = effects->size();
    if (settle->appended) effects->push_back(*settle);
    if (keeps(DiscardReason::kUndeliverable))
      add_discard_effect(entry, DiscardReason::kUndeliverable, first, effects);
    return;
  }
  dead_.postpone(*letter, now);
  // A letter whose own record is still to come is noted when it fails again.
  if (letter->entry.appended && !unwritten_.contains(seq.value) && letter->note_death()) {
    paged_.append_again(letter->entry, effects);
  }
}

void MessageQueue::postpone_dead_letter(const Effect& dead, std::uint64_t routes, MonotonicMs now,
                                        Effects* effects) {
  if (!dead.kept) {
    --balance_.dead_lettered;
    dead_.adopt({.seq = dead.seq,
                 .message = dead.message,
                 .published_at = dead.published_at,
                 .delivery_count = dead.delivery_count,
                 .journal_file = dead.journal_file,
                 .appended = dead.appended},
                dead.reason);
  }
  KeptDeadLetters::Letter* letter = dead_.find_under_way(dead.seq);
  if (letter == nullptr) return;
  letter->too_costly_under = routes;
  dead_.postpone(*letter, now);
  if (!letter->entry.appended) return;
  if (!dead.kept && dead.journal_file == 0) {
    // It was in a page, which has let go of it.
    letter->note_death();
    paged_.append_again(letter->entry, effects);
  } else if (dead.kept && !unwritten_.contains(dead.seq.value) && letter->note_death()) {
    // Not at the first attempt, when the letter's own record may be still to come.
    paged_.append_again(letter->entry, effects);
  }
}

std::uint64_t MessageQueue::too_costly_under(MessageSeq seq) {
  const KeptDeadLetters::Letter* letter = dead_.find_under_way(seq);
  return letter == nullptr ? 0 : letter->too_costly_under;
}

void MessageQueue::expire(MonotonicMs now, Effects* effects) {
  PagedMessages::DuePoint limit{now + 1, 0};
  // Without room, expired messages stay in their places unless a client could get them.
  const auto may_stay = [&] {
    return settings_.delays || has_too_many_held() || (!selection_ && ready_.front() == nullptr) ||
           (!consumers_.any_ready() && last_used_ != now);
  };
  if (held_deaths_) [[unlikely]] {
    if (may_stay()) return;
    if (held_deaths_->room == Room::kSoon) limit = std::min(paged_.unread_due(), limit);
  } else {
    if (paged_.deadline() <= now) paged_.look_at_due_pages(now, effects);
    // They expire in their order, wherever they are, so that dead letters come in order, too.
    limit = std::min(paged_.unread_due(), limit);
  }
  while (const auto due = deadlines_.take_before(limit.at, MessageSeq(limit.seq))) {
    if (held_back_ && consumers_.any_ready()) {
      // It would have been delivered before it expired, and so would all others.
      deadlines_.add(*due);
      expires_next_at_ = now + 1;
      return;
    }
    if (const auto entry = ready_.take(due->seq, due->priority)) {
      discard(*entry, DeadLetterReason::kExpired, effects);
    } else {
      expire_in_page(due->seq, effects);
    }
    if (held_deaths_ && may_stay()) return;
  }
}

std::optional<MonotonicMs> MessageQueue::soonest_deadline() const {
  std::optional<MonotonicMs> next = deadlines_.next();
  if (next) next = std::max(*next, expires_next_at_);
  next = held_deaths_ ? held_deaths_->retry_at : paged_.next_look(next);
  if (dead_.retry_at() != kNever) next = std::min(next.value_or(kNever), dead_.retry_at());
  if (selection_ && selection_->next_wait_end() != kNever)
    next = std::min(next.value_or(kNever), selection_->next_wait_end());
  if (settings_.expires_ms && consumers_.empty() && !has_due_letters()) {
    const MonotonicMs unused_at = last_used_ + *settings_.expires_ms;
    next = next ? std::min(*next, unused_at) : unused_at;
  }
  return next;
}

void MessageQueue::on_timer(MonotonicMs now, Effects* effects) {
  if (held_deaths_) release_held_deaths(now, effects);
  expire(now, effects);
  if (selection_) selection_->end_waits(now);
  dead_.retry(now, effects);
  if (!settings_.expires_ms || !consumers_.empty() || has_due_letters()) return;
  if (last_used_ + *settings_.expires_ms > now) return;
  Effect effect;
  effect.kind = Effect::Kind::kExpired;
  effects->push_back(std::move(effect));
  // Once is enough; if the deletion does not come about, the clock starts again.
  last_used_ = now;
}

}  // namespace leveret::queue
