#include "queue/removal/departures.h"

#include "protocol/base/assert.h"

namespace leveret::queue {

void Departures::forget(const Entry& entry, std::optional<DeadLetterReason> reason,
                        Effects* effects) {
  if (parts_.selection) [[unlikely]]
    parts_.selection->note_removed(entry.seq);
  if (parts_.deduplication) parts_.deduplication->remove(entry.seq);
  if (parts_.unlimited_returns) [[unlikely]] {
    parts_.unlimited_returns->erase(entry.seq.value);
    if (parts_.unlimited_returns->empty()) parts_.unlimited_returns.reset();
  }
  if (reason) {
    const bool kept = parts_.settings.keeps_dead_letters();
    ++deaths_[kept                                   ? 2
              : parts_.settings.dead_letter_exchange ? 1
                                                     : 0][static_cast<std::size_t>(*reason)];
    if (kept) return parts_.dead.keep(entry, *reason, effects);
  }
  if (!parts_.unwritten.empty()) parts_.unwritten.erase(entry.seq.value);
  const bool dead_letter = reason && parts_.settings.dead_letter_exchange;
  if (dead_letter || entry.appended) {
    Effect& effect = effects->emplace_back();
    effect.kind = dead_letter ? Effect::Kind::kDeadLetter : Effect::Kind::kSettle;
    effect.seq = entry.seq;
    effect.appended = entry.appended;
    effect.journal_file = parts_.paged.needed_journal_file(entry);
    if (dead_letter) {
      effect.reason = *reason;
      effect.plain_returns = entry.plain_returns;
      effect.delivery_count = entry.delivery_count;
      effect.published_at = entry.published_at;
      effect.message = entry.message;
    }
  }
  if (entry.page != 0) parts_.paged.settle_in_page(entry, effects);
}

void Departures::dead_letter(const Entry& entry, DeadLetterReason reason, Effects* effects) {
  if (!parts_.settings.dead_letter_exchange) {
    ++deaths_[0][static_cast<std::size_t>(reason)];
    return drop(entry, {discard_reason_of(reason)}, effects);
  }
  if (!parts_.settings.keeps_dead_letters()) ++balance_.dead_lettered;
  if (!entry.redelivered) return forget(entry, reason, effects);
  Entry as_published = entry;
  as_published.message = without_retry_time(entry.message);
  forget(as_published, reason, effects);
}

void Departures::drop(const Entry& entry, const Discard& why, Effects* effects) {
  count_discard(why);
  if (!keeps(why.reason) || why.intended) return forget(entry, std::nullopt, effects);
  const std::size_t first = effects->size();
  forget(entry, std::nullopt, effects);
  add_discard_effect(entry, why.reason, first, effects);
}

void Departures::add_discard_effect(const Entry& entry, DiscardReason reason, std::size_t first,
                                    Effects* effects) {
  Effect& effect = entry.appended ? (*effects)[first] : effects->emplace_back();
  LEVERET_ASSERT(!entry.appended || effect.kind == Effect::Kind::kSettle);
  effect.kind = Effect::Kind::kDiscard;
  effect.discarded = reason;
  effect.seq = entry.seq;
  effect.delivery_count = entry.delivery_count;
  effect.published_at = entry.published_at;
  effect.message = entry.redelivered ? without_retry_time(entry.message) : entry.message;
}

void Departures::count_discard(const Discard& discard) {
  balance_.discarded += discard.count;
  merge_discard(discard, &discards_);
}

std::optional<Effect> Departures::dead_letter_moved(MessageSeq seq, MonotonicMs now,
                                                    Effects* effects) {
  const std::optional<Entry> entry = parts_.dead.take(seq, now);
  if (!entry) return std::nullopt;
  ++balance_.dead_lettered;
  if (!parts_.unwritten.empty()) parts_.unwritten.erase(seq.value);
  Effect settle;
  settle.kind = Effect::Kind::kSettle;
  settle.seq = seq;
  settle.appended = entry->appended;
  settle.journal_file = parts_.paged.needed_journal_file(*entry);
  parts_.paged.settle_in_page(*entry, effects);
  return settle;
}

void Departures::dead_letter_failed(MessageSeq seq, MonotonicMs now, Effects* effects) {
  KeptDeadLetters::Letter* letter = parts_.dead.find_under_way(seq);
  if (letter == nullptr) return;
  if (!parts_.settings.keeps_dead_letters()) {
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
  parts_.dead.postpone(*letter, now);
  // A letter whose own record is still to come is noted when it fails again.
  if (letter->entry.appended && !parts_.unwritten.contains(seq.value) && letter->note_death()) {
    parts_.paged.append_again(letter->entry, effects);
  }
}

void Departures::postpone_dead_letter(const Effect& dead, std::uint64_t routes, MonotonicMs now,
                                      Effects* effects) {
  if (!dead.kept) {
    --balance_.dead_lettered;
    parts_.dead.adopt({.seq = dead.seq,
                       .message = dead.message,
                       .published_at = dead.published_at,
                       .delivery_count = dead.delivery_count,
                       .journal_file = dead.journal_file,
                       .appended = dead.appended},
                      dead.reason);
  }
  KeptDeadLetters::Letter* letter = parts_.dead.find_under_way(dead.seq);
  if (letter == nullptr) return;
  letter->too_costly_under = routes;
  parts_.dead.postpone(*letter, now);
  if (!letter->entry.appended) return;
  if (!dead.kept && dead.journal_file == 0) {
    // It was in a page, which has let go of it.
    letter->note_death();
    parts_.paged.append_again(letter->entry, effects);
  } else if (dead.kept && !parts_.unwritten.contains(dead.seq.value) && letter->note_death()) {
    // Not at the first attempt, when the letter's own record may be still to come.
    parts_.paged.append_again(letter->entry, effects);
  }
}

std::uint64_t Departures::too_costly_under(MessageSeq seq) {
  const KeptDeadLetters::Letter* letter = parts_.dead.find_under_way(seq);
  return letter == nullptr ? 0 : letter->too_costly_under;
}

}  // namespace leveret::queue
