#include "queue/removal/kept_dead_letters.h"

#include <algorithm>
#include <utility>

namespace leveret::queue {
namespace {

// How long to wait when one could not be delivered. Nobody tells the queue when an exchange comes
// into being or another queue is drained; looking once a second costs little (RabbitMQ looks every
// 180 s).
constexpr MonotonicMs kRetryMs = 1000;
// So many are tried in one go; the next ones at once if any of them got through.
constexpr std::size_t kRetriesAtOnce = 256;

// Stands in place of a delivery count in what is stored of a message that is dead already, with the
// reason in the lowest two bits. See store/LOG_FORMAT.md.
constexpr std::uint32_t kDeadCount = 0x7FFFFFFC;

}  // namespace

bool KeptDeadLetters::is_stored_retry(const Effect& dead) {
  return dead.delivery_count >= kDeadCount;
}

std::optional<DeadLetterReason> KeptDeadLetters::reason_in(std::uint32_t delivery_count) {
  if (delivery_count < kDeadCount) return std::nullopt;
  return static_cast<DeadLetterReason>(delivery_count - kDeadCount);
}

void KeptDeadLetters::keep(const Entry& entry, DeadLetterReason reason, Effects* effects) {
  body_bytes_ += entry.message->body_size();
  announce(letters_.emplace(entry.seq.value, Letter{entry, reason}).first->second, effects);
}

void KeptDeadLetters::adopt(const Entry& entry, DeadLetterReason reason) {
  body_bytes_ += entry.message->body_size();
  letters_.emplace(entry.seq.value, Letter{entry, reason});
}

void KeptDeadLetters::announce(const Letter& dead, Effects* effects) {
  Effect& effect = effects->emplace_back();
  effect.kind = Effect::Kind::kDeadLetter;
  effect.kept = true;
  effect.reason = dead.reason;
  effect.seq = dead.entry.seq;
  effect.delivery_count = dead.entry.delivery_count;
  effect.published_at = dead.entry.published_at;
  effect.message = dead.entry.message;
}

void KeptDeadLetters::retry(MonotonicMs now, Effects* effects) {
  if (retry_at_ > now) return;
  auto at = letters_.lower_bound(retry_from_);
  if (at == letters_.end()) at = letters_.begin();
  std::size_t tried = 0;
  for (; at != letters_.end() && tried < kRetriesAtOnce; ++at) {
    Letter& dead = at->second;
    if (!dead.waits) continue;
    dead.waits = false;
    --waiting_;
    announce(dead, effects);
    ++tried;
  }
  retry_from_ = at == letters_.end() ? 0 : at->first;
  retry_at_ = waiting_ > 0 ? now + kRetryMs : kNever;
}

bool KeptDeadLetters::restore(const Entry& entry, MonotonicMs now) {
  const std::optional<DeadLetterReason> reason = reason_in(entry.delivery_count);
  if (!reason) return false;
  restore_offloaded(entry.message->body_size(), now);
  reload(entry, *reason);
  return true;
}

void KeptDeadLetters::offload(MessageSeq seq) {
  ++offloaded_;
  offloaded_bytes_ += letters_.extract(seq.value).mapped().entry.message->body_size();
}

void KeptDeadLetters::restore_offloaded(std::uint64_t body_size, MonotonicMs now) {
  ++offloaded_;
  ++waiting_;
  offloaded_bytes_ += body_size;
  body_bytes_ += body_size;
  retry_at_ = now + kRetryMs;
}

void KeptDeadLetters::reload(const Entry& entry, DeadLetterReason reason) {
  --offloaded_;
  offloaded_bytes_ -= entry.message->body_size();
  letters_.emplace(entry.seq.value, Letter{entry, reason, /*waits=*/true});
  // It is tried before it can be offloaded again.
  retry_from_ = std::min(retry_from_, entry.seq.value);
}

void KeptDeadLetters::forget_offloaded(std::uint64_t body_size) {
  --offloaded_;
  --waiting_;
  offloaded_bytes_ -= body_size;
  body_bytes_ -= body_size;
}

void KeptDeadLetters::retry_at_once(MonotonicMs now, Effects* effects) {
  if (waiting_ > 0) retry_at_ = now;
  retry(now, effects);
}

KeptDeadLetters::Letter* KeptDeadLetters::find_under_way(MessageSeq seq) {
  const auto at = letters_.find(seq.value);
  return at == letters_.end() || at->second.waits ? nullptr : &at->second;
}

void KeptDeadLetters::postpone(Letter& letter, MonotonicMs now) {
  if (!letter.restart_memory && letter.entry.appended)
    letter.restart_memory =
        std::make_unique<MemoryClaim>(MemoryPool::kBudget, letter.entry.message->body_size());
  letter.waits = true;
  ++waiting_;
  retry_at_ = std::min(retry_at_, now + kRetryMs);
}

std::optional<Entry> KeptDeadLetters::take(MessageSeq seq, MonotonicMs now) {
  const auto taken = letters_.extract(seq.value);
  if (!taken) return std::nullopt;
  Letter& letter = taken.mapped();
  body_bytes_ -= letter.entry.message->body_size();
  if (letter.waits) --waiting_;
  // Where this letter found room, or an exchange, the others may find it, too.
  if (waiting_ > 0) retry_at_ = std::min(retry_at_, now + 1);
  return std::move(letter.entry);
}

bool KeptDeadLetters::Letter::note_death() {
  if (entry.delivery_count >= kDeadCount) return false;
  entry.delivery_count = kDeadCount | static_cast<std::uint32_t>(reason);
  return true;
}

}  // namespace leveret::queue
