#include <memory>
#include <utility>

#include "queue/message_queue.h"

// How a full queue makes room if some of its messages are expendable.
namespace leveret::queue {

void MessageQueue::set_expendable_rule(std::unique_ptr<ExpendableRule> rule) {
  expendable_ =
      std::make_unique<ExpendableMessages>(std::move(rule), ready_, paged_, *field_reader_);
}

MessageQueue::DropResult MessageQueue::drop_expendable(Effects* effects) {
  using Kind = ExpendableMessages::Found::Kind;
  while (true) {
    const auto [kind, level, at] = expendable_->find(last_seq_);
    if (kind == Kind::kNone) return DropResult::kNoneLeft;
    if (kind == Kind::kNeedsRule) return DropResult::kPending;
    if (kind == Kind::kMessage) {
      if (selection_) selection_->pin_for_limit(level, at.seq);
      discard_expendable(*ready_.take(at.entry->seq, at.entry->message->priority()), effects);
      return DropResult::kDropped;
    }
    // Only a queue with a selection can read any of its pages, or ask for another pump().
    start_selection(last_used_);
    if (kind == Kind::kNeedsTime) {
      selection_->wake_up();
      return DropResult::kPending;
    }
    selection_->pin_for_limit(level, at.seq);
    if (!selection_->fetch_for_limit(level, at.page, effects)) return DropResult::kPending;
  }
}

void MessageQueue::discard_expendable(const Entry& entry, Effects* effects) {
  constexpr Discard kWhy{.reason = DiscardReason::kOverflow, .intended = true};
  // A kept dead letter counts toward the limit, so it would make no room.
  if (settings_.keeps_dead_letters()) return drop(entry, kWhy, effects);
  if (settings_.dead_letter_exchange) return discard(entry, DeadLetterReason::kMaxLength, effects);
  count_discard(kWhy);
  forget(entry, DeadLetterReason::kMaxLength, effects);
}

bool MessageQueue::make_room_for(const Entry& entry, Effects* effects) {
  if (!entry.message->persistent()) return false;
  // Its publisher must not be refused for the sake of a subscriber that has asked for no guarantee.
  // trim_expendable() restores the limit.
  if (expendable_->includes(entry)) return true;
  while (would_overflow(*entry.message)) {
    const DropResult result = drop_expendable(effects);
    // The publisher cannot wait for the search, so the queue exceeds its limit meanwhile.
    if (result != DropResult::kDropped) return result == DropResult::kPending;
  }
  return true;
}

bool MessageQueue::trim_expendable(Effects* effects) {
  while (exceeds_limits()) {
    const DropResult result = drop_expendable(effects);
    if (result != DropResult::kDropped) return result == DropResult::kNoneLeft;
  }
  // A refusal needs the answer at once, so messages are tested before they go to the disk.
  if (may_refuse()) expendable_->find(last_seq_);
  return true;
}

}  // namespace leveret::queue
