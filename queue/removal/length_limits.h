#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>

#include "queue/command_types.h"
#include "queue/removal/expendable_messages.h"
#include "queue/settlement.h"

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
    if ((parts_.tolerated.count | parts_.tolerated.body_bytes) != 0) [[unlikely]]
      shrink_tolerance();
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
  bool has_limit() const { return parts_.settings.max_length || parts_.settings.max_length_bytes; }
  // Whether it could ever refuse a message.
  bool may_refuse() const {
    return parts_.settings.overflow != config::Overflow::kDropHead && has_limit();
  }
  // If this is false, the queue keeps any number of messages.
  bool limits_admission() const { return has_limit() || keeps_too_much(); }
  // Whether a limit would keep it out, and nothing become of it: reject-publish-dlx passes it on.
  bool would_refuse(const Message& message) const {
    if (!refuses_for_good()) return keeps_too_much();
    return would_overflow(message) && !(message.persistent() && may_have_expendable());
  }

  // Adds what this settlement of a commit will remove from the queue.
  void count_removal(SettleKind kind, std::span<const MessageSeq> seqs, Removal* removal) const;
  // For the messages of a commit, which enter together or not at all. Returns nothing if the commit
  // adds more than it removes, and its result exceeds a limit that refuses messages. Otherwise the
  // room is kept from other messages until one of the next two functions is called.
  std::optional<CommitRoom> reserve(std::span<const Message* const> messages,
                                    const Removal& removal);
  void cancel_reservation(const CommitRoom& room);
  // The messages enter next. Those that replace removed ones push no other message out, so the
  // queue may exceed its limit by them until it has delivered as much.
  void use_reservation(const CommitRoom& room);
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
  // An empty argument leaves that limit out.
  bool would_overflow(std::optional<std::uint64_t> count,
                      std::optional<std::uint64_t> body_bytes) const;
  // Gives up the part of QueueParts::tolerated that the ready messages no longer use.
  void shrink_tolerance();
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
