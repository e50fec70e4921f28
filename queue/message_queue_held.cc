#include <cstdint>
#include <memory>

#include "queue/message_queue.h"

// How a queue holds its dead letters while the disk is full; see held_deaths.h.
namespace leveret::queue {

bool MessageQueue::reserve_dead_letter(const Message& message) {
  return !settings_.dead_letter_exchange || dead_letter_space_ == nullptr ||
         dead_letter_space_->reserve(memory_of(message));
}

bool MessageQueue::hold_death(const Message& message, HeldDeaths::Death death) {
  if (!held_deaths_ && reserve_dead_letter(message)) return false;
  if (!held_deaths_) held_deaths_ = std::make_unique<HeldDeaths>();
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
  constexpr std::uint64_t kAlwaysBytes = std::uint64_t{8} << 20;
  const bool is_too_much =
      held_deaths_ &&
      held_deaths_->body_bytes + held_deaths_->count * kMessageOverhead > kAlwaysBytes &&
      dead_letter_space_->is_memory_short();
  consumers_.set_queue_paused(settings_.paused || is_too_much);
}

bool MessageQueue::release_death(HeldDeaths::Death death, Effects* effects) {
  const Entry* held =
      death.in_page ? paged_.find_soon(death.seq) : &unacked_.at(death.seq.value).entry;
  // Its page has been read or purged since.
  if (held == nullptr) return true;
  if (!reserve_dead_letter(*held->message)) return false;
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
  while (!deaths.empty() && release_death(deaths.front(), effects)) deaths.pop_front();
  held_deaths_->retry_at = now + kSpacePollMs;
  if (deaths.empty()) held_deaths_.reset();
  limit_held_deaths();
}

}  // namespace leveret::queue
