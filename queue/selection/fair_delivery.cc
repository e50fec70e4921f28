#include "queue/selection/fair_delivery.h"

#include <algorithm>

namespace leveret::queue {

FairDelivery::FairDelivery(Selection& selection, const Selection::Parts& parts,
                           MessageInspector& inspector, const RetryWaits& waits,
                           const MessageGroups::Exists& exists, const Selection::Unacked& unacked)
    : selection_(selection),
      parts_(parts),
      inspector_(inspector),
      waits_(waits),
      turns_(parts_.ready.levels(), exists,
             [this](const GroupTurns::Group& group) { offer_again(group); }),
      allowance_(parts_.paged.sizes()) {
  turns_.set_limit(*parts_.settings.group_concurrency);
  for (const auto& consumers : parts_.consumers.groups()) consumers->refused_tickets.restart_at(0);
  selection_.for_each_unacked(unacked, [this](const Entry& entry) {
    turns_.add_active(inspector_.key_of(entry), selection_.place_of(entry));
  });
}

bool FairDelivery::has_indexed_all() const {
  return selection_.grouped_up_to() >= parts_.last_seq;
}

bool FairDelivery::is_index_full() const {
  // The size of pages follows the broker's memory.
  constexpr std::uint64_t kPagesMax = 128;
  constexpr std::uint64_t kBytesMax = std::uint64_t{32} << 20;
  return turns_.bytes() >= std::min(kPagesMax * parts_.paged.sizes().page_bytes, kBytesMax);
}

void FairDelivery::note_published(const Entry& entry) {
  const bool is_next = selection_.grouped_up_to() + 1 == entry.seq.value;
  if (parts_.ready.empty() || (is_next && !is_index_full())) selection_.add_to_group(entry);
}

bool FairDelivery::index_backlog(MonotonicMs now, Effects* effects) {
  if (has_indexed_all() || is_index_full() ||
      selection_.group_before(parts_.last_seq + 1, effects) || is_index_full()) {
    first_pass_until_ = 0;
    return true;
  }
  // The groups at the end of the backlog are still unknown. A huge one must not stop all work.
  constexpr MonotonicMs kFirstPassWaitMs = 5000;
  if (!first_pass_until_) first_pass_until_ = now + kFirstPassWaitMs;
  return now >= *first_pass_until_;
}

ConsumerGroup* FairDelivery::offer(const Entry& entry) {
  if (turns_.offering() != 1 || !list_takers() || !inspector_.has_time()) return nullptr;
  found_ = turns_.first_after(parts_.ready.level_of(*entry.message), 0);
  if (found_ == nullptr || found_->offered.seq != entry.seq.value) return nullptr;
  ConsumerGroup* taker = choose_taker(*found_, entry);
  if (taker != nullptr) take(entry, entry.published_at);
  return taker;
}

bool FairDelivery::list_takers() {
  takers_.clear();
  for (const auto& consumers : parts_.consumers.groups()) {
    if (!consumers->ready.empty()) takers_.push_back(consumers.get());
  }
  if (takers_.size() > 1)
    std::ranges::sort(takers_, [](const auto* a, const auto* b) { return a->comes_before(*b); });
  return !takers_.empty();
}

FairDelivery::Found FairDelivery::find_for_consumers(MonotonicMs now, Effects* effects) {
  return list_takers() ? search(now, effects) : Found();
}

FairDelivery::Found FairDelivery::find_for_get(MonotonicMs now, Effects* effects) {
  takers_.clear();
  return search(now, effects);
}

FairDelivery::Found FairDelivery::search(MonotonicMs now, Effects* effects) {
  allowance_.refill(now);
  while (turns_.first_parked_page() != 0 && allowance_.allows_read()) {
    if (!unpark(effects)) break;
  }
  do {
    found_ = next_offer();
    if (found_ != nullptr) {
      const Found found = try_offer(*found_, now, effects);
      if (found.entry != nullptr || found.pending) return found;
    } else if (turns_.first_parked_page() != 0) {
      if (!may_exceed_allowance(now) || !unpark(effects)) break;
    } else if (has_indexed_all()) {
      return {};
    } else if (!index_more(effects)) {
      break;
    }
  } while (inspector_.has_time());
  return {.pending = true};
}

bool FairDelivery::index_more(Effects* effects) {
  const std::uint64_t indexed = selection_.grouped_up_to();
  selection_.group_before(parts_.last_seq + 1, effects);
  return selection_.grouped_up_to() > indexed;
}

GroupTurns::Group* FairDelivery::next_offer() {
  for (std::size_t level = parts_.ready.highest() + 1; level-- > 0;) {
    if (!turns_.has_any_after(level, 0)) continue;
    if (GroupTurns::Group* group = turns_.first_after(level, refused_up_to(level))) return group;
  }
  return nullptr;
}

FairDelivery::Found FairDelivery::try_offer(GroupTurns::Group& group, MonotonicMs now,
                                            Effects* effects) {
  const std::uint64_t seq = group.offered.seq;
  // It was unacked when the groups were formed, and its group may have older messages.
  if (seq > selection_.grouped_up_to()) return {.pending = !index_more(effects)};
  // Only a step that makes progress may use up the time, or the index could never grow.
  constexpr std::uint64_t kWorkPerTaker = 32;
  inspector_.spend(kWorkPerTaker * (1 + takers_.size()));
  const PagedMessages::Located next = parts_.paged.locate(group.offered.level, seq);
  if (next.entry != nullptr) selection_.note_restored(*next.entry, now);
  if (next.seq != seq) {
    turns_.remove(seq);
  } else if (waits_.contains(seq)) {
    // Its wait began before the groups were formed.
    turns_.serve(group);
  } else if (next.entry == nullptr) {
    return {.pending = !read_or_park(group, next.page, effects)};
  } else if (takers_.empty()) {
    return {next.entry};
  } else if (ConsumerGroup* taker = choose_taker(group, *next.entry)) {
    return {next.entry, taker};
  }
  return {};
}

std::uint64_t FairDelivery::refused_up_to(std::size_t level) const {
  std::uint64_t ticket = takers_.empty() ? 0 : UINT64_MAX;
  for (const ConsumerGroup* taker : takers_)
    ticket = std::min(ticket, taker->refused_tickets.next(level) - 1);
  return ticket;
}

ConsumerGroup* FairDelivery::choose_taker(const GroupTurns::Group& group, const Entry& entry) {
  const std::size_t level = group.offered.level;
  for (ConsumerGroup* taker : takers_) {
    if (!taker->selector) return taker;
    if (!taker->refused_tickets.advance_to(level, group.ticket)) continue;
    if (inspector_.matches(*taker->selector, entry)) return taker;
    taker->refused_tickets.pass(level, group.ticket);
    if (!inspector_.has_time()) break;
  }
  return nullptr;
}

void FairDelivery::offer_again(const GroupTurns::Group& group) {
  for (const auto& consumers : parts_.consumers.groups())
    consumers->refused_tickets.look_again(group.offered.level, group.ticket, turns_.offering());
}

void FairDelivery::take(const Entry& entry, MonotonicMs now) {
  turns_.serve(*found_);
  const std::int64_t memory_bytes =
      ReadAllowance::cost_of(parts_.ready.size() - parts_.paged.count(),
                             parts_.ready.body_bytes() - parts_.paged.body_bytes());
  allowance_.note_delivery(*entry.message, turns_.offering(), memory_bytes, now);
  delivered_at_ = now;
  // After a basic.get, the group's next message may suit a consumer that refused this one.
  if (takers_.empty()) selection_.wake_up();
}

bool FairDelivery::read_or_park(GroupTurns::Group& group, PageNumber page, Effects* effects) {
  const bool may_read = allowance_.allows_read() && turns_.first_parked_page() == 0;
  if (!may_read && !parts_.paged.find_page(page)->fetched) {
    turns_.park(group, page);
    return true;
  }
  awaited_ = group.offered;
  start_read(page, effects);
  // A page that has not been written yet is back at once.
  return parts_.paged.locate(awaited_->level, awaited_->seq).entry != nullptr;
}

bool FairDelivery::unpark(Effects* effects) {
  if (!start_read(turns_.first_parked_page(), effects)) return false;
  turns_.unpark_first();
  return true;
}

bool FairDelivery::start_read(PageNumber number, Effects* effects) {
  const Page* page = parts_.paged.find_page(number);
  if (page == nullptr || !page->has_unread_ready() || page->fetched) return true;
  if (parts_.paged.fetch(number, effects)) return true;
  if (page->fetched && allowance_.allows_read()) allowance_.note_read(*page);
  return page->fetched;
}

bool FairDelivery::may_exceed_allowance(MonotonicMs now) {
  // Fast consumers will soon acknowledge, and so free groups whose messages are in memory.
  constexpr MonotonicMs kAckWaitMs = 5;
  const bool has_unacked = turns_.active() > waits_.size();
  if (takers_.empty() || !has_unacked || now >= delivered_at_ + kAckWaitMs) return true;
  wait_until_ = delivered_at_ + kAckWaitMs;
  return false;
}

bool FairDelivery::end_wait(MonotonicMs now) {
  if (now < wait_until_) return false;
  wait_until_ = kNever;
  return true;
}

void FairDelivery::sweep() {
  const auto is_active = [this](MessagePlace place) {
    return waits_.contains(place.seq) || parts_.is_unacked(place.seq);
  };
  std::uint64_t oldest_seq = kEverything;
  for (std::size_t level = 0; level < parts_.ready.levels(); ++level)
    oldest_seq = std::min(oldest_seq, parts_.paged.locate(level, 0).seq);
  turns_.sweep(is_active, oldest_seq);
  selection_.wake_up();
}

bool FairDelivery::has_more_for(const ConsumerGroup& consumers) const {
  if (!has_indexed_all() || turns_.first_parked_page() != 0) return true;
  if (!consumers.selector) return turns_.offering() > 0;
  for (std::size_t level = 0; level < parts_.ready.levels(); ++level) {
    if (turns_.has_any_after(level, consumers.refused_tickets.next(level) - 1)) return true;
  }
  return false;
}

bool FairDelivery::is_behind() const {
  return std::ranges::any_of(parts_.consumers.groups(), [this](const auto& consumers) {
    return !consumers->ready.empty() && has_more_for(*consumers);
  });
}

bool FairDelivery::lags() const {
  return parts_.consumers.empty() ||
         std::ranges::any_of(parts_.consumers.groups(), [this](const auto& consumers) {
           return parts_.consumers.is_active(*consumers) && has_more_for(*consumers);
         });
}

bool FairDelivery::has_unmatched() {
  if (parts_.consumers.empty()) return false;
  for (std::size_t level = 0; level < parts_.ready.levels(); ++level) {
    const GroupTurns::Group* first = turns_.first_after(level, 0);
    const auto refuses = [&](const auto& consumers) {
      return !parts_.consumers.is_active(*consumers) ||
             consumers->refused_tickets.next(level) > first->ticket;
    };
    if (first != nullptr && std::ranges::all_of(parts_.consumers.groups(), refuses)) return true;
  }
  return false;
}

}  // namespace leveret::queue
