#include <algorithm>
#include <cstddef>
#include <memory>
#include <optional>
#include <utility>

#include "queue/message_queue.h"

// How a queue delivers if it has selective consumers, message groups, delayed retries or a rate.
namespace leveret::queue {

bool MessageQueue::needs_selection() const {
  const auto has_selector = [](const auto& group) { return group->selector != nullptr; };
  return settings_.group_by || has_retries(settings_) || settings_.delivery_rate ||
         std::ranges::any_of(consumers_.groups(), has_selector);
}

void MessageQueue::start_selection(MonotonicMs now) {
  if (selection_) return;
  const auto find_unacked = [this](std::uint64_t seq) -> const Entry* {
    const auto at = unacked_.find(seq);
    if (at == unacked_.end() || at->second.consumer == HeldDeaths::kHolder) return nullptr;
    return &at->second.entry;
  };
  selection_ =
      std::make_unique<Selection>(Selection::Parts{settings_, ready_, paged_, consumers_, mark_,
                                                   last_seq_, field_reader_, find_unacked},
                                  unacked_in_groups(), now);
}

void MessageQueue::count_unlimited_return(const Entry& entry, MonotonicMs now) {
  constexpr std::uint8_t kReturnsInOrder = 20;
  if (!unlimited_returns_) unlimited_returns_ = std::make_unique<CountedMap<std::uint8_t>>();
  std::uint8_t& returns = (*unlimited_returns_)[entry.seq.value];
  if (returns < kReturnsInOrder && ++returns < kReturnsInOrder) return;
  start_selection(now);
  selection_->give_way(entry, now);
}

bool MessageQueue::resume_chosen_wait(const Entry& entry, MonotonicMs now) {
  if (selection_ || !mark_.maybe_delivered_before_start(entry.seq.value) ||
      settings_.type == config::QueueType::kStream ||
      read_chosen_retry_time(entry).value_or(now) <= now)
    return false;
  start_selection(now);
  return true;
}

void MessageQueue::apply_selection_settings(bool groups_changed, bool had_retries,
                                            MonotonicMs now) {
  if (!selection_) {
    if (needs_selection()) start_selection(now);
    return;
  }
  if (!settings_.returns_give_way()) selection_->stop_giving_way();
  if (groups_changed) selection_->regroup(unacked_in_groups());
  if (had_retries && !has_retries(settings_)) selection_->cancel_retries();
  selection_->apply_limits();
}

Selection::Unacked MessageQueue::unacked_in_groups() const {
  Selection::Unacked entries;
  if (!settings_.group_by) return entries;
  entries.reserve(unacked_.size());
  for (const auto& [seq, unacked] : unacked_) {
    if (unacked.consumer != HeldDeaths::kHolder) entries.push_back(&unacked.entry);
  }
  std::ranges::sort(entries, {}, &Entry::seq);
  return entries;
}

std::optional<SelectionCounts> MessageQueue::selection_counts() const {
  if (!selection_) return std::nullopt;
  return selection_->counts();
}

QueueConsumer* MessageQueue::offer(const Entry& entry, bool unwritten, Effects* effects) {
  // Nothing may be discarded between this function and the moment when the entry is ready, because
  // its group would take it for gone.
  const MonotonicMs now = entry.published_at;
  if (!held_back_) expire(now, effects);
  if (held_back_ && now > held_back_until_) end_hold(now, effects);
  if (settings_.implicit_priorities != ready_.has_implicit_priorities()) review_priorities();
  selection_->note_published(entry);
  if (on_hold_ || (unwritten && stores(*entry.message))) return nullptr;
  if (!ready_.empty() || needs_selection()) return selection_->offer(entry);
  selection_.reset();
  return consumers_.next();
}

// A consumer with credit may be about to take messages that its scan has not reached. Until then
// they neither expire nor count toward a limit. Messages that nobody wants do both, so this must
// end even if publishers keep the scan busy.
void MessageQueue::hold_back_for_scans(MonotonicMs now) {
  constexpr MonotonicMs kHoldMaxMs = 100;
  const bool is_behind = selection_->is_behind();
  if (is_behind) selection_->wake_up();
  if (!held_back_) held_back_until_ = now + kHoldMaxMs;
  // At a limited rate, consumers are not about to take a backlog, whatever their credit.
  held_back_ = is_behind && paged_.count() == 0 && (!settings_.delivery_rate || ready_.empty());
}

void MessageQueue::end_hold(MonotonicMs now, Effects* effects) {
  held_back_ = false;
  expire(now, effects);
  enforce_limits(effects);
}

bool MessageQueue::pump_selected(MonotonicMs now, std::size_t budget, Effects* effects) {
  if (on_hold_ && consumers_.any_ready()) return false;
  for (; !ready_.empty(); --budget) {
    if (budget == 0) return true;
    const Selection::Found found = selection_->find_for_consumers(now, effects);
    if (found.entry == nullptr) break;
    if (!may_deliver(*found.entry)) {
      if (found.entry->seq.value > mark_.requested())
        mark_.request(kEverything, last_seq_, effects);
      return false;
    }
    Entry entry = selection_->take(found, now);
    deliver(consumers_.next_of(*found.group), std::move(entry), effects);
  }
  if (held_back_) end_hold(now, effects);
  // The search for an expendable message may have run out of time.
  if (expendable_) enforce_limits(effects);
  return false;
}

std::optional<Entry> MessageQueue::take_oldest(std::size_t level, Effects* effects) {
  while (true) {
    const PagedMessages::Located oldest = paged_.locate(level, 0);
    if (oldest.entry != nullptr)
      return ready_.take(oldest.entry->seq, oldest.entry->message->priority());
    if (!paged_.fetch(oldest.page, effects)) return std::nullopt;
  }
}

}  // namespace leveret::queue
