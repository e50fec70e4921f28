#include "queue/removal/held_deaths.h"

namespace leveret::queue {

namespace {

bool is_settlement(DeadLetterReason reason) {
  return reason == DeadLetterReason::kRejected || reason == DeadLetterReason::kDeliveryLimit;
}

}  // namespace

Room HeldDeaths::claim_room(const Message& message, DeadLetterReason reason) {
  if (!parts_.settings.dead_letter_exchange)
    return departures_.keeps(discard_reason_of(reason)) ? parts_.budget.claim_discard(message)
                                                        : Room::kYes;
  if (awaits_target_) return Room::kNoDisk;
  return parts_.budget.claim_dead_letter(message, reason);
}

bool HeldDeaths::hold_death(const Message& message, Death death) {
  if (!waiting_) {
    const Room room = claim_room(message, death.reason);
    if (room == Room::kYes) return false;
    waiting_ = std::make_unique<Waiting>(Waiting{{}, room, parts_.last_seq});
  }
  if (is_settlement(death.reason)) ++waiting_->settled;
  waiting_->deaths.push_back(death);
  return true;
}

void HeldDeaths::discard(const Entry& entry, DeadLetterReason reason, Effects* effects) {
  if (!hold_death(*entry.message, {entry.seq, reason}))
    return departures_.dead_letter(entry, reason, effects);
  ++waiting_->count;
  waiting_->body_bytes += entry.message->body_size();
  if (parts_.selection) parts_.selection->note_removed(entry.seq);
  parts_.unacked.add(entry, Unacked::kHeldDeath);
  review_pause();
}

void HeldDeaths::discard_offloaded(MessageSeq seq, DeadLetterReason reason, Effects* effects) {
  const Offloaded& message = *parts_.paged.find_offloaded(seq.value);
  if (!waiting_) {
    waiting_ = std::make_unique<Waiting>(Waiting{{}, Room::kSoon, parts_.last_seq});
    waiting_->awaits_page = true;
    request_read(parts_.paged.page_of(message), effects);
  }
  ++waiting_->settled;
  ++waiting_->count;
  waiting_->body_bytes += message.body_size;
  waiting_->deaths.push_back({seq, reason});
  if (parts_.selection) parts_.selection->note_removed(seq);
  review_pause();
}

void HeldDeaths::expire_in_page(MessageSeq seq, Effects* effects) {
  const Entry* due = parts_.paged.due().find_soon(seq);
  if (due == nullptr || hold_death(*due->message, {seq, DeadLetterReason::kExpired, true})) return;
  if (const auto entry = parts_.paged.take_expired(seq, effects))
    departures_.dead_letter(*entry, DeadLetterReason::kExpired, effects);
}

void HeldDeaths::review_pause() {
  constexpr std::uint64_t kWaitingBytesMax = std::uint64_t{8} << 20;
  if (Waiting* held = waiting_.get()) {
    // Clients wait until their rejections are stored, so more rejections must not keep coming.
    held->pauses_queue = held->room == Room::kSoon && !held->awaits_page &&
                         (held->settled > 0 || held->memory() > kWaitingBytesMax);
    if (held->retry_at == kNever && !only_awaits_disk()) held->retry_at = 0;
  }
  parts_.consumers.set_queue_paused(parts_.settings.paused || pauses_queue());
}

bool HeldDeaths::has_due_letters() const {
  return parts_.settings.dead_letter_exchange &&
         (waiting_ || parts_.paged.due().unread_due().at != kNever);
}

void HeldDeaths::flush(Effects* effects) {
  if (waiting_ && waiting_->room == Room::kSoon) {
    for (const Death death : waiting_->deaths) release_death(death, /*asks=*/false, effects);
  }
  waiting_.reset();
}

bool HeldDeaths::release_death(Death death, bool asks, Effects* effects) {
  if (const Offloaded* message = parts_.paged.find_offloaded(death.seq.value);
      message != nullptr && !death.in_page) {
    request_read(parts_.paged.page_of(*message), effects);
    waiting_->room = Room::kSoon;
    waiting_->awaits_page = true;
    return false;
  }
  const Unacked* in_memory = death.in_page ? nullptr : parts_.unacked.find(death.seq.value);
  const Entry* held = death.in_page          ? parts_.paged.due().find_soon(death.seq)
                      : in_memory != nullptr ? &in_memory->entry
                                             : nullptr;
  // Its page has been read, purged or lost since.
  if (held == nullptr) {
    if (is_settlement(death.reason)) --waiting_->settled;
    return true;
  }
  if (const Room room = asks ? claim_room(*held->message, death.reason) : Room::kYes;
      room != Room::kYes) {
    waiting_->room = room;
    return false;
  }
  if (is_settlement(death.reason)) --waiting_->settled;
  if (death.in_page) {
    if (const auto entry = parts_.paged.take_expired(death.seq, effects))
      departures_.dead_letter(*entry, death.reason, effects);
  } else if (const auto unacked = parts_.unacked.take(death.seq)) {
    --waiting_->count;
    waiting_->body_bytes -= unacked->entry.message->body_size();
    departures_.dead_letter(unacked->entry, death.reason, effects);
  }
  return true;
}

void HeldDeaths::release(MonotonicMs now, Effects* effects) {
  constexpr MonotonicMs kRetryMs = 100;
  auto& deaths = waiting_->deaths;
  waiting_->awaits_page = false;
  while (!deaths.empty() && release_death(deaths.front(), /*asks=*/true, effects))
    deaths.pop_front();
  waiting_->retry_at = now + kRetryMs;
  waiting_->last_seq = parts_.last_seq;
  if (deaths.empty()) waiting_.reset();
  review_pause();
  if (waiting_ && only_awaits_disk()) waiting_->retry_at = kNever;
}

bool HeldDeaths::only_awaits_disk() const {
  return waiting_->room == Room::kNoDisk && parts_.settings.dead_letter_exchange;
}

}  // namespace leveret::queue
