#include <algorithm>

#include "queue/message_queue.h"

namespace leveret::queue {

std::optional<Reservation> MessageQueue::reserve(std::span<const Message* const> messages,
                                                 MonotonicMs now, Effects* effects) {
  anticipate_deliveries(now, effects);
  if (keeps_too_much()) return std::nullopt;
  // Messages that a consumer takes at once need no room afterwards.
  const std::uint64_t earlier = ready_.size() + reserved_.count;
  const std::uint64_t taken = selection_ ? 0 : consumers_.would_take(earlier + messages.size());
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

void MessageQueue::cancel_reservation(const Reservation& reservation) {
  reserved_.count -= reservation.count;
  reserved_.body_bytes -= reservation.body_bytes;
}

bool MessageQueue::stores_unacked(MessageSeq seq) const {
  const auto at = unacked_.find(seq.value);
  return at != unacked_.end() && at->second.entry.appended;
}

}  // namespace leveret::queue
