#include <cstdint>
#include <memory>

#include "queue/message_queue.h"

// How a queue holds its dead letters while there is no room; see held_deaths.h.
namespace leveret::queue {

namespace {

// A queue may hold so much however short memory is.
constexpr std::uint64_t kHeldAlwaysBytes = std::uint64_t{256} * 1024;

bool is_settlement(DeadLetterReason reason) {
  return reason == DeadLetterReason::kRejected || reason == DeadLetterReason::kDeliveryLimit;
}

}  // namespace

Room MessageQueue::claim_room(const Message& message, DeadLetterReason reason) {
  if (!settings_.dead_letter_exchange)
    return keeps(discard_reason_of(reason)) ? budget_.claim_discard(message) : Room::kYes;
  if (awaits_target_) return Room::kNoDisk;
  if (dead_.retry_at() != kNever && budget_.is_memory_short() &&
      dead_.body_bytes() + dead_.size() * kMessageOverhead > kHeldAlwaysBytes)
    return Room::kNoMemory;
  return budget_.claim_dead_letter(message, reason);
}

bool MessageQueue::hold_death(const Message& message, HeldDeaths::Death death) {
  if (!held_deaths_) {
    const Room room = claim_room(message, death.reason);
    if (room == Room::kYes) return false;
    held_deaths_ = std::make_unique<HeldDeaths>(HeldDeaths{{}, room, last_seq_});
  }
  if (is_settlement(death.reason)) ++held_deaths_->settled;
  held_deaths_->deaths.push_back(death);
  return true;
}

void MessageQueue::discard(const Entry& entry, DeadLetterReason reason, Effects* effects) {
  if (!hold_death(*entry.message, {entry.seq, reason})) return discard_now(entry, reason, effects);
  ++held_deaths_->count;
  held_deaths_->body_bytes += entry.message->body_size();
  if (selection_) selection_->note_removed(entry.seq);
  hold(entry, HeldDeaths::kHolder);
  limit_held_deaths();
}

void MessageQueue::expire_in_page(MessageSeq seq, Effects* effects) {
  const Entry* due = paged_.find_soon(seq);
  if (due == nullptr || hold_death(*due->message, {seq, DeadLetterReason::kExpired, true})) return;
  if (const auto entry = paged_.take_expired(seq, effects))
    discard_now(*entry, DeadLetterReason::kExpired, effects);
}

// Consumers that reject a paged backlog would otherwise bring all of it into memory.
void MessageQueue::limit_held_deaths() {
  constexpr std::uint64_t kWaitingBytesMax = std::uint64_t{8} << 20;
  if (HeldDeaths* held = held_deaths_.get()) {
    // Clients wait until their rejections are stored, so more rejections must not keep coming.
    const bool is_behind =
        held->room == Room::kSoon && (held->settled > 0 || held->memory() > kWaitingBytesMax);
    held->pauses_queue =
        is_behind || (held->memory() > kHeldAlwaysBytes && budget_.is_memory_short());
  }
  consumers_.set_queue_paused(settings_.paused || has_too_many_held());
}

bool MessageQueue::reads_dead_letters() const {
  return has_due_letters() || (settings_.dead_letter_exchange && exceeds_limits());
}

bool MessageQueue::has_due_letters() const {
  return settings_.dead_letter_exchange && (held_deaths_ || paged_.unread_due().at != kNever);
}

void MessageQueue::flush_held_deaths(Effects* effects) {
  if (!held_deaths_ || held_deaths_->room != Room::kSoon) return;
  for (const HeldDeaths::Death death : held_deaths_->deaths)
    release_death(death, /*asks=*/false, effects);
}

bool MessageQueue::release_death(HeldDeaths::Death death, bool asks, Effects* effects) {
  const Entry* held =
      death.in_page ? paged_.find_soon(death.seq) : &unacked_.at(death.seq.value).entry;
  // Its page has been read or purged since.
  if (held == nullptr) return true;
  if (const Room room = asks ? claim_room(*held->message, death.reason) : Room::kYes;
      room != Room::kYes) {
    held_deaths_->room = room;
    return false;
  }
  if (is_settlement(death.reason)) --held_deaths_->settled;
  if (death.in_page) {
    if (const auto entry = paged_.take_expired(death.seq, effects))
      discard_now(*entry, death.reason, effects);
  } else if (const auto unacked = take_unacked(death.seq)) {
    --held_deaths_->count;
    held_deaths_->body_bytes -= unacked->entry.message->body_size();
    discard_now(unacked->entry, death.reason, effects);
  }
  return true;
}

void MessageQueue::release_held_deaths(MonotonicMs now, Effects* effects) {
  constexpr MonotonicMs kSpacePollMs = 100;
  auto& deaths = held_deaths_->deaths;
  while (!deaths.empty() && release_death(deaths.front(), /*asks=*/true, effects))
    deaths.pop_front();
  held_deaths_->retry_at = now + kSpacePollMs;
  held_deaths_->last_seq = last_seq_;
  if (deaths.empty()) held_deaths_.reset();
  limit_held_deaths();
  if (!held_back_) enforce_limits(effects);
}

}  // namespace leveret::queue
