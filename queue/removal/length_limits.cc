#include "queue/removal/length_limits.h"

#include <algorithm>

namespace leveret::queue {
namespace {

std::uint64_t excess_over(std::optional<std::int64_t> max, std::uint64_t value) {
  return max ? value - std::min(value, static_cast<std::uint64_t>(*max)) : 0;
}

Reservation with_message(const Reservation& room, const Message& message) {
  return {room.count + 1, room.body_bytes + message.body_size()};
}

}  // namespace

void LengthLimits::enforce(Effects* effects) {
  if (expendable_ && !trim_expendable(effects)) return;
  if (parts_.settings.overflow != config::Overflow::kDropHead) return;
  while (!parts_.ready.empty() && parts_.exceeds_limits() && !held_.pauses_queue()) {
    // The oldest message may be one that returns as soon as its page has been read.
    if (parts_.paged.offloaded() && parts_.paged.offloaded()->first_settling() != kEverything)
      break;
    // The excess stays ready, so that consumers can take it and free the disk.
    if (held_.waiting() && held_.waiting()->room == Room::kNoDisk) break;
    const std::size_t level =
        parts_.settings.overflow_drops == config::OverflowDrops::kHighestPriority
            ? parts_.ready.highest()
            : parts_.ready.lowest();
    std::optional<Entry> oldest = parts_.selection ? std::nullopt : parts_.ready.pop_oldest(level);
    if (!oldest) {
      const Entry* loaded = parts_.load_oldest(level, effects);
      if (loaded == nullptr) break;  // It is dropped once its page has been read.
      oldest = parts_.ready.take(loaded->seq, loaded->message->priority());
    }
    if (oldest) held_.discard(*oldest, DeadLetterReason::kMaxLength, effects);
  }
}

bool LengthLimits::would_overflow(std::optional<std::uint64_t> count,
                                  std::optional<std::uint64_t> body_bytes) const {
  // What only the store holds back is as good as delivered.
  const std::uint64_t delivered =
      parts_.held_back ? parts_.consumers.would_take(parts_.ready.size()) : 0;
  const std::uint64_t length =
      parts_.ready.size() - delivered + parts_.dead.size() + reserved_.count;
  if (count && excess_over(parts_.settings.max_length, length + *count) > 0) return true;
  if (!body_bytes) return false;
  const std::uint64_t bytes =
      parts_.ready.body_bytes() + parts_.dead.body_bytes() + reserved_.body_bytes;
  const std::uint64_t excess = excess_over(parts_.settings.max_length_bytes, bytes + *body_bytes);
  return excess > 0 && !parts_.ready.front_holds(delivered, excess);
}

bool LengthLimits::admits_waiting(std::uint64_t body_bytes) const {
  if (refuses_for_good() && may_have_expendable()) return true;
  if (!refuses_for_good()) return !keeps_too_much();
  return !would_overflow(1, body_bytes) ||
         (parts_.ready.empty() && parts_.dead.size() == 0 && !would_overflow(1, 1));
}

void LengthLimits::count_removal(SettleKind kind, std::span<const MessageSeq> seqs,
                                 Removal* removal) const {
  if (!rule_of(kind).removes()) return;
  // Dead letters that cannot leave would pile up without bound.
  if (rule_of(kind).fate == Fate::kDeadLetter &&
      (keeps_too_much() || excess_over(parts_.settings.max_length, parts_.dead.size()) > 0 ||
       excess_over(parts_.settings.max_length_bytes, parts_.dead.body_bytes()) > 0))
    return;
  for (const MessageSeq seq : seqs) {
    const auto delivery = parts_.find_delivery(seq);
    if (!delivery) continue;
    const auto add_to = [&delivery](Reservation& room) {
      room = {room.count + 1, room.body_bytes + delivery->body_size};
    };
    add_to(removal->all);
    if (parts_.consumers.find(delivery->consumer) != nullptr) add_to(removal->of_consumers);
  }
}

std::optional<CommitRoom> LengthLimits::reserve(std::span<const Message* const> messages,
                                                const Removal& removal) {
  Reservation added;
  for (const Message* message : messages) added = with_message(added, *message);
  // Refusing a commit that adds nothing would not help, because its deliveries would return.
  const bool adds_count = added.count > removal.all.count;
  const bool adds_bytes = added.body_bytes > removal.all.body_bytes || removal.all.count == 0;
  if (keeps_too_much() && (adds_count || adds_bytes)) return std::nullopt;
  const Reservation replacing{adds_count ? removal.of_consumers.count : added.count,
                              adds_bytes ? removal.of_consumers.body_bytes : added.body_bytes};
  const auto growth = [](bool adds, std::uint64_t amount, std::uint64_t replaced) {
    return adds ? std::optional(amount - std::min(amount, replaced)) : std::nullopt;
  };
  // Messages that a consumer takes at once need no room afterwards.
  const std::uint64_t earlier = parts_.ready.size() + reserved_.count;
  const std::uint64_t taken =
      parts_.selection ? 0 : parts_.consumers.would_take(earlier + messages.size());
  std::uint64_t passing = taken - std::min(taken, earlier);
  Reservation staying;
  if (refuses_for_good()) staying = {waiting_count_, waiting_bytes_};
  Reservation all;
  for (const Message* message : messages) {
    const Reservation with = with_message(staying, *message);
    if (may_refuse() &&
        would_overflow(growth(adds_count, with.count, replacing.count),
                       growth(adds_bytes, with.body_bytes, replacing.body_bytes)) &&
        !(message->persistent() && may_have_expendable()))
      return std::nullopt;
    if (passing > 0) {
      --passing;
      continue;
    }
    staying = with;
    all = with_message(all, *message);
  }
  reserved_ = {reserved_.count + all.count, reserved_.body_bytes + all.body_bytes};
  return CommitRoom{all, replacing};
}

void LengthLimits::cancel_reservation(const CommitRoom& room) {
  reserved_.count -= room.reserved.count;
  reserved_.body_bytes -= room.reserved.body_bytes;
}

void LengthLimits::use_reservation(const CommitRoom& room) {
  cancel_reservation(room);
  shrink_tolerance();
  parts_.tolerated.count += room.replacing.count;
  parts_.tolerated.body_bytes += room.replacing.body_bytes;
}

void LengthLimits::shrink_tolerance() {
  auto& [count, bytes] = parts_.tolerated;
  count = std::min(count, excess_over(parts_.settings.max_length, parts_.ready.size()));
  bytes = std::min(bytes, excess_over(parts_.settings.max_length_bytes, parts_.ready.body_bytes()));
}

bool LengthLimits::make_room_for(const Entry& entry, Effects* effects) {
  if (!entry.message->persistent()) return false;
  // Its publisher must not be refused for the sake of a subscriber that has asked for no guarantee.
  // trim_expendable() restores the limit.
  if (expendable_->includes(entry)) return true;
  while (would_overflow(*entry.message)) {
    const DropResult result = expendable_->drop_oldest(effects);
    // The publisher cannot wait for the search, so the queue exceeds its limit meanwhile.
    if (result != DropResult::kDropped) return result == DropResult::kPending;
  }
  return true;
}

bool LengthLimits::trim_expendable(Effects* effects) {
  while (parts_.exceeds_limits()) {
    const DropResult result = expendable_->drop_oldest(effects);
    if (result != DropResult::kDropped) return result == DropResult::kNoneLeft;
  }
  // A refusal needs the answer at once, so messages are tested before they go to the disk.
  if (may_refuse()) expendable_->search();
  return true;
}

}  // namespace leveret::queue
