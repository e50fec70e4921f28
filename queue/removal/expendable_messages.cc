#include "queue/removal/expendable_messages.h"

namespace leveret::queue {

ExpendableMessages::Found ExpendableMessages::find() {
  // Only a long search counts against the time of the event loop, so that a queue which stays full
  // keeps its limit with every publish.
  constexpr std::uint64_t kFreeSteps = 16;
  constexpr std::uint64_t kWorkPerStep = 64;
  const std::optional<std::uint64_t> revision = rule_->refresh();
  if (!revision) return {Found::Kind::kNeedsRule};
  if (std::exchange(revision_, *revision) != *revision) scan_.restart_at(0);
  std::uint64_t steps = 0;
  for (std::size_t level = 0; level < parts_.ready.levels(); ++level) {
    while (parts_.ready.size(level) > 0) {
      const PagedMessages::Located next = parts_.paged.locate(level, scan_.next(level));
      if (next.seq == kEverything) break;
      if (!scan_.advance_to(level, next.seq)) continue;
      if (next.entry == nullptr) return {Found::Kind::kNeedsPage, level, next};
      std::uint64_t work = kWorkPerStep;
      if (rule_->applies_to(*next.entry, &work)) return {Found::Kind::kMessage, level, next};
      scan_.pass(level, next.seq);
      if (++steps <= kFreeSteps) continue;
      parts_.field_reader->spend(work);
      if (!parts_.field_reader->has_time()) return {Found::Kind::kNeedsTime};
    }
  }
  scan_.pass_all(parts_.last_seq);
  return {};
}

bool ExpendableMessages::includes(const Entry& entry) {
  std::uint64_t work = 0;
  return rule_->refresh() && rule_->applies_to(entry, &work);
}

ExpendableMessages::DropResult ExpendableMessages::drop_oldest(Effects* effects) {
  using Kind = Found::Kind;
  while (true) {
    const auto [kind, level, at] = find();
    if (kind == Kind::kNone) return DropResult::kNoneLeft;
    if (kind == Kind::kNeedsRule) return DropResult::kPending;
    if (kind == Kind::kMessage) {
      if (parts_.selection) parts_.selection->pin_for_limit(level, at.seq);
      remove(*parts_.ready.take(at.entry->seq, at.entry->message->priority()), effects);
      return DropResult::kDropped;
    }
    // Only a queue with a selection can read any of its pages, or ask for another pump().
    parts_.start_selection(parts_.last_used);
    if (kind == Kind::kNeedsTime) {
      parts_.selection->wake_up();
      return DropResult::kPending;
    }
    parts_.selection->pin_for_limit(level, at.seq);
    if (!parts_.selection->fetch_for_limit(level, at.page, effects)) return DropResult::kPending;
  }
}

void ExpendableMessages::remove(const Entry& entry, Effects* effects) {
  constexpr Discard kWhy{.reason = DiscardReason::kOverflow, .intended = true};
  // A kept dead letter counts toward the limit, so it would make no room.
  if (parts_.settings.keeps_dead_letters()) return departures_.drop(entry, kWhy, effects);
  if (parts_.settings.dead_letter_exchange)
    return held_.discard(entry, DeadLetterReason::kMaxLength, effects);
  departures_.count_discard(kWhy);
  departures_.forget(entry, DeadLetterReason::kMaxLength, effects);
}

}  // namespace leveret::queue
