#include "queue/removal/length_limits.h"

#include <algorithm>

namespace leveret::queue {

void LengthLimits::enforce(Effects* effects) {
  if (expendable_ && !trim_expendable(effects)) return;
  if (parts_.settings.overflow != config::Overflow::kDropHead) return;
  while (!parts_.ready.empty() && parts_.exceeds_limits() && !held_.pauses_queue()) {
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

bool LengthLimits::would_overflow(std::uint64_t count, std::uint64_t body_bytes) const {
  const auto exceeds = [](std::optional<std::int64_t> max, std::uint64_t value) {
    return max && value > static_cast<std::uint64_t>(*max);
  };
  count += reserved_.count;
  body_bytes += reserved_.body_bytes;
  // What only the store holds back is as good as delivered.
  const std::uint64_t delivered =
      parts_.held_back ? parts_.consumers.would_take(parts_.ready.size()) : 0;
  if (exceeds(parts_.settings.max_length,
              parts_.ready.size() - delivered + parts_.dead.size() + count))
    return true;
  const std::uint64_t bytes = parts_.ready.body_bytes() + parts_.dead.body_bytes() + body_bytes;
  if (!exceeds(parts_.settings.max_length_bytes, bytes)) return false;
  const std::uint64_t excess =
      bytes - static_cast<std::uint64_t>(*parts_.settings.max_length_bytes);
  return !parts_.ready.front_holds(delivered, excess);
}

bool LengthLimits::admits_waiting(std::uint64_t body_bytes) const {
  if (refuses_for_good() && may_have_expendable()) return true;
  if (!refuses_for_good()) return !keeps_too_much();
  return !would_overflow(1, body_bytes) ||
         (parts_.ready.empty() && parts_.dead.size() == 0 && !would_overflow(1, 1));
}

std::optional<Reservation> LengthLimits::reserve(std::span<const Message* const> messages) {
  if (keeps_too_much()) return std::nullopt;
  // Messages that a consumer takes at once need no room afterwards.
  const std::uint64_t earlier = parts_.ready.size() + reserved_.count;
  const std::uint64_t taken =
      parts_.selection ? 0 : parts_.consumers.would_take(earlier + messages.size());
  std::uint64_t passing = taken - std::min(taken, earlier);
  Reservation staying;
  if (refuses_for_good()) staying = {waiting_count_, waiting_bytes_};
  Reservation all;
  for (const Message* message : messages) {
    const Reservation with{staying.count + 1, staying.body_bytes + message->body_size()};
    if (may_refuse() && would_overflow(with.count, with.body_bytes) &&
        !(message->persistent() && may_have_expendable()))
      return std::nullopt;
    if (passing > 0) {
      --passing;
      continue;
    }
    staying = with;
    all = {all.count + 1, all.body_bytes + message->body_size()};
  }
  reserved_ = {reserved_.count + all.count, reserved_.body_bytes + all.body_bytes};
  return all;
}

void LengthLimits::cancel_reservation(const Reservation& reservation) {
  reserved_.count -= reservation.count;
  reserved_.body_bytes -= reservation.body_bytes;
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
