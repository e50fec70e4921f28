#include "queue/paging/offloaded_messages.h"

#include <algorithm>
#include <utility>

#include "queue/paging/page_table.h"

namespace leveret::queue {
namespace {

bool has_pending_settlement(const Offloaded& message) {
  using enum Offloaded::State;
  return (message.state == kSettling || message.state == kDying) && message.detail != 0;
}

}  // namespace

void OffloadedMessages::add(std::uint64_t seq, const Offloaded& message,
                            std::optional<MonotonicMs> expires_at) {
  by_seq_.insert(seq, message);
  enter(seq, message, expires_at);
}

void OffloadedMessages::replace(std::uint64_t seq, const Offloaded& message) {
  leave(seq, std::exchange(*by_seq_.find(seq), message));
  enter(seq, message, std::nullopt);
}

Offloaded OffloadedMessages::take(std::uint64_t seq) {
  const Offloaded message = *find(seq);
  by_seq_.erase(seq);
  leave(seq, message);
  return message;
}

void OffloadedMessages::enter(std::uint64_t seq, const Offloaded& message,
                              std::optional<MonotonicMs> expires_at) {
  Page& page = *table_.find(message.page);
  ++page.offloaded;
  Totals& sums = totals_[static_cast<std::size_t>(message.state)];
  sums = {sums.count + 1, sums.body_bytes + message.body_size};
  if (has_pending_settlement(message)) ++settlements_.at(message.detail).messages;
  if (message.state == State::kDead) return dead_.insert(seq);
  if (page.level >= levels_.size()) levels_.resize(page.level + 1);
  Level& level = levels_[page.level];
  ++level.count;
  level.last = std::max(level.last, seq);
  if (message.state == State::kSettling) settling_.insert(seq);
  if (message.state != State::kReady) return;
  level.ready.insert(seq);
  ready_.add_offloaded(page.level, seq, message.body_size);
  ++table_.count;
  table_.body_bytes += message.body_size;
  if (page.offloaded_ready++ == 0 || !expires_at) {
    page.unread_due = expires_at;
  } else if (page.unread_due) {
    page.unread_due = std::min(page.unread_due, expires_at);
  }
  page.fetched &= page.loading;
}

void OffloadedMessages::leave(std::uint64_t seq, const Offloaded& message) {
  Page& page = *table_.find(message.page);
  --page.offloaded;
  Totals& sums = totals_[static_cast<std::size_t>(message.state)];
  sums = {sums.count - 1, sums.body_bytes - message.body_size};
  if (has_pending_settlement(message) && --settlements_.at(message.detail).messages == 0) {
    if (settlements_.extract(message.detail).mapped().settlement->amendment) --amendments_;
  }
  if (message.state == State::kDead) return dead_.erase(seq);
  Level& level = levels_[page.level];
  if (--level.count == 0) level.last = 0;
  if (message.state == State::kSettling) settling_.erase(seq);
  if (message.state != State::kReady) return;
  level.ready.erase(seq);
  ready_.remove_offloaded(page.level, message.body_size, level.ready.first_from(0));
  --table_.count;
  table_.body_bytes -= message.body_size;
  if (--page.offloaded_ready == 0) page.unread_due.reset();
}

std::uint64_t OffloadedMessages::find_last(std::size_t level) {
  if (last_of(level) == 0) return 0;
  return levels_[level].last = last_before(level, last_of(level) + 1);
}

std::uint64_t OffloadedMessages::last_before(std::size_t level, std::uint64_t end) const {
  return by_seq_.last_up_to(end - 1, [&](const Offloaded& message) {
    return message.state != State::kDead && table_.find(message.page)->level == level;
  });
}

OffloadedMessages::Totals OffloadedMessages::unacked() const {
  Totals sums;
  for (const State state : {State::kUnacked, State::kSettling, State::kDying})
    sums = {sums.count + totals(state).count, sums.body_bytes + totals(state).body_bytes};
  return sums;
}

std::uint64_t OffloadedMessages::add_settlement(PendingSettlement settlement) {
  // The messages of a channel that closes share one.
  if (const auto last = this->settlement(last_settlement_);
      last && !last->amendment && !settlement.amendment && last->requeue == settlement.requeue &&
      last->returned_at == settlement.returned_at)
    return last_settlement_;
  if (settlement.amendment) ++amendments_;
  settlements_[++last_settlement_].settlement =
      std::make_shared<PendingSettlement>(std::move(settlement));
  return last_settlement_;
}

std::shared_ptr<const PendingSettlement> OffloadedMessages::settlement(std::uint64_t number) const {
  const auto at = settlements_.find(number);
  return at == settlements_.end() ? nullptr : at->second.settlement;
}

}  // namespace leveret::queue
