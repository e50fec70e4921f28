#include <algorithm>
#include <cstddef>
#include <memory>
#include <utility>

#include "queue/message_queue.h"

// How a queue delivers if it has selective consumers, message groups, delayed retries or a rate.
namespace leveret::queue {

void MessageQueue::count_unlimited_return(const Entry& entry, MonotonicMs now) {
  constexpr std::uint8_t kReturnsInOrder = 20;
  if (!parts_.unlimited_returns)
    parts_.unlimited_returns = std::make_unique<CountedMap<std::uint8_t>>();
  std::uint8_t& returns = (*parts_.unlimited_returns)[entry.seq.value];
  if (returns < kReturnsInOrder && ++returns < kReturnsInOrder) return;
  parts_.start_selection(now);
  parts_.selection->give_way(entry, now);
}

std::uint64_t MessageQueue::take_back(std::span<const Entry> unsent, MonotonicMs now,
                                      Effects* effects) {
  std::uint64_t appended = 0;
  for (Entry entry : unsent) {
    departures_.count_taken_back();
    entry.expires_at = expiry(parts_.settings, *entry.message, entry.published_at);
    // Paging has not waited for this message as it does for an unacked one, so older messages may
    // have moved to a page. Only a selection can deliver an entry that lies behind those.
    const std::size_t level = parts_.ready.level_of(*entry.message);
    const Page* first_page = parts_.paged.page_reaching(level, 0);
    if (!parts_.ready.precedes_head(level, entry.seq) ||
        (first_page != nullptr && first_page->alive.first() <= entry.seq.value))
      parts_.start_selection(now);
    entry.appended =
        stores(*entry.message) && parts_.budget.claim_rewrite(*entry.message, /*frees_file=*/false);
    if (entry.appended) {
      parts_.paged.append_again(entry, effects);
      ++appended;
    }
    put_back(std::move(entry));
  }
  // The groups have forgotten these messages.
  if (parts_.selection && parts_.settings.group_by)
    parts_.selection->regroup(parts_.unacked_in_groups());
  return appended;
}

bool MessageQueue::resume_chosen_wait(const Entry& entry, MonotonicMs now) {
  if (parts_.selection || !parts_.mark.maybe_delivered_before_start(entry.seq.value) ||
      parts_.settings.type == config::QueueType::kStream ||
      read_chosen_retry_time(entry).value_or(now) <= now)
    return false;
  parts_.start_selection(now);
  return true;
}

void MessageQueue::apply_selection_settings(bool groups_changed, bool had_retries,
                                            MonotonicMs now) {
  if (!parts_.selection) {
    if (parts_.needs_selection()) parts_.start_selection(now);
    return;
  }
  if (!parts_.settings.returns_give_way()) parts_.selection->stop_giving_way();
  if (groups_changed) parts_.selection->regroup(parts_.unacked_in_groups());
  if (had_retries && !has_retries(parts_.settings)) parts_.selection->cancel_retries();
  parts_.selection->apply_limits();
}

QueueConsumer* MessageQueue::offer(const Entry& entry, bool unwritten, Effects* effects) {
  // Nothing may be discarded between this function and the moment when the entry is ready, because
  // its group would take it for gone.
  const MonotonicMs now = entry.published_at;
  if (!parts_.held_back) expire(now, effects);
  if (parts_.held_back && now > held_back_until_) end_hold(now, effects);
  if (parts_.settings.implicit_priorities != parts_.ready.has_implicit_priorities())
    parts_.review_priorities();
  parts_.selection->note_published(entry);
  if (on_hold_ || (unwritten && stores(*entry.message))) return nullptr;
  if (!parts_.ready.empty() || parts_.needs_selection()) return parts_.selection->offer(entry);
  parts_.selection.reset();
  return parts_.consumers.next();
}

// A consumer with credit may be about to take messages that its scan has not reached. Until then
// they neither expire nor count toward a limit. Messages that nobody wants do both, so this must
// end even if publishers keep the scan busy.
void MessageQueue::hold_back_for_scans(MonotonicMs now) {
  constexpr MonotonicMs kHoldMaxMs = 100;
  const bool is_behind = parts_.selection->is_behind();
  if (is_behind) parts_.selection->wake_up();
  if (!parts_.held_back) held_back_until_ = now + kHoldMaxMs;
  // At a limited rate, consumers are not about to take a backlog, whatever their credit.
  parts_.held_back = is_behind && parts_.paged.count() == 0 &&
                     (!parts_.settings.delivery_rate || parts_.ready.empty());
}

void MessageQueue::end_hold(MonotonicMs now, Effects* effects) {
  parts_.held_back = false;
  expire(now, effects);
  limits_.enforce(effects);
}

bool MessageQueue::pump_selected(MonotonicMs now, std::size_t budget, Effects* effects) {
  if (on_hold_ && parts_.consumers.any_ready()) return false;
  for (; !parts_.ready.empty(); --budget) {
    if (budget == 0) return true;
    const Selection::Found found = parts_.selection->find_for_consumers(now, effects);
    if (found.entry == nullptr) break;
    if (!may_deliver(*found.entry)) {
      if (found.entry->seq.value > parts_.mark.requested())
        parts_.mark.request(kEverything, parts_.last_seq, effects);
      return false;
    }
    Entry entry = parts_.selection->take(found, now);
    deliver(parts_.consumers.next_of(*found.group), std::move(entry), effects);
  }
  if (parts_.held_back) end_hold(now, effects);
  // The search for an expendable message may have run out of time.
  if (limits_.expendable()) limits_.enforce(effects);
  return false;
}

}  // namespace leveret::queue
