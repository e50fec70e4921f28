#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>

#include "queue/command_types.h"
#include "queue/removal/expendable_messages.h"

namespace leveret::queue {

// Applies max-length and max-length-bytes to one queue, by refusing new messages or dropping old
// ones.
class LengthLimits {
 public:
  LengthLimits(QueueParts& parts, Departures& departures, HeldDeaths& held)
      : parts_(parts), departures_(departures), held_(held) {}

  // False: the new entry is refused. MessageQueue::publish_unwritten() explains `past_limits`.
  bool admit(const Entry& entry, bool past_limits, Effects* effects) {
    if (keeps_too_much()) return false;
    // RabbitMQ looks at the limit before it looks for a consumer when publishes are refused, and
    // after when the head is dropped.
    if (parts_.settings.overflow == config::Overflow::kDropHead ||
        (past_limits && refuses_for_good()) || !would_overflow(*entry.message) ||
        (expendable_ && make_room_for(entry, effects)))
      return true;
    if (parts_.settings.overflow == config::Overflow::kRejectPublishDlx)
      departures_.forget(entry, DeadLetterReason::kMaxLength, effects);
    return false;
  }
  // Drops the ready messages that exceed a limit.
  void enforce(Effects* effects);
  // Whether it could ever refuse a message.
  bool may_refuse() const {
    return parts_.settings.overflow != config::Overflow::kDropHead &&
           (parts_.settings.max_length || parts_.settings.max_length_bytes);
  }
  // If this is false, the queue accepts any number of messages.
  bool limits_admission() const { return may_refuse() || keeps_too_much(); }
  // Whether a limit would keep it out, and nothing become of it: reject-publish-dlx passes it on.
  bool would_refuse(const Message& message) const {
    if (!refuses_for_good()) return keeps_too_much();
    return would_overflow(message) && !(message.persistent() && may_have_expendable());
  }

  // For messages that enter together or not at all.
  // Returns nothing if admit() would refuse one of them. Otherwise the room is kept from other
  // messages until cancel_reservation().
  std::optional<Reservation> reserve(std::span<const Message* const> messages);
  void cancel_reservation(const Reservation& reservation);
  // So many messages wait elsewhere for room in this queue. New ones cannot take that room.
  void set_waiting(std::uint64_t count, std::uint64_t body_bytes, bool for_disk = false) {
    waiting_awaits_disk_ = for_disk;
    waiting_count_ = count;
    waiting_bytes_ = body_bytes;
  }
  // Whether the first of those may enter, with `past_limits`. One that exceeds the byte limit by
  // itself may enter an empty queue, because it would block the others for ever.
  bool admits_waiting(std::uint64_t body_bytes) const;
  void add_waiting_to(QueueCounts* counts) const {
    counts->waiting = waiting_count_;
    counts->waiting_bytes = waiting_bytes_;
    counts->waiting_awaits_disk = waiting_awaits_disk_;
  }

  // REQUIRES: the queue has a field reader.
  void set_expendable_rule(std::unique_ptr<ExpendableRule> rule) {
    expendable_ = std::make_unique<ExpendableMessages>(std::move(rule), parts_, departures_, held_);
  }
  // Null without a rule.
  ExpendableMessages* expendable() { return expendable_.get(); }

 private:
  using DropResult = ExpendableMessages::DropResult;

  bool refuses_for_good() const {
    return parts_.settings.overflow == config::Overflow::kRejectPublish ||
           (parts_.settings.overflow == config::Overflow::kRejectPublishDlx &&
            !parts_.settings.dead_letter_exchange);
  }
  bool would_overflow(const Message& message) const {
    if (waiting_count_ > 0 && refuses_for_good()) [[unlikely]]
      return would_overflow(waiting_count_ + 1, waiting_bytes_ + message.body_size());
    return would_overflow(1, message.body_size());
  }
  bool would_overflow(std::uint64_t count, std::uint64_t body_bytes) const;
  // Dead letters whose rules are too costly wait in memory. Dropping the head would only add more.
  bool keeps_too_much() const {
    constexpr std::uint64_t kKeptBytesMax = std::uint64_t{8} << 20;
    return parts_.dead.body_bytes() > kKeptBytesMax &&
           parts_.settings.overflow == config::Overflow::kDropHead;
  }
  bool may_have_expendable() const { return expendable_ && expendable_->may_exist(); }
  // For a new entry that the queue would refuse. True: it is accepted after all.
  bool make_room_for(const Entry& entry, Effects* effects);
  // Drops expendable messages while a limit is exceeded. False: no other may be dropped yet.
  bool trim_expendable(Effects* effects);

  QueueParts& parts_;
  Departures& departures_;
  HeldDeaths& held_;
  std::unique_ptr<ExpendableMessages> expendable_;
  Reservation reserved_;
  std::uint64_t waiting_count_ = 0;
  std::uint64_t waiting_bytes_ = 0;
  bool waiting_awaits_disk_ = false;
};

}  // namespace leveret::queue
