#pragma once

#include <algorithm>
#include <cstdint>

namespace leveret::queue {

// How a client gave a message back, as RabbitMQ 4.3 tells the cases apart.
enum class ReturnKind : std::uint8_t {
  kFailed,       // basic.reject, or a closed channel or connection
  kReturned,     // basic.nack, basic.recover, or the outcome released
  kUnprocessed,  // only prefetched, so it is neither counted nor delayed
};

// The ways to settle a delivery, in every protocol.
enum class SettleKind : std::uint8_t {
  kAck,
  kReject,              // basic.reject or basic.nack without requeue
  kRequeue,             // basic.nack with requeue
  kRequeueFailed,       // basic.reject with requeue
  kRequeueUnprocessed,  // The client has only prefetched the message.
  kRecover,             // basic.recover
  kChannelClosed,
  kInterrupted,  // The broker has ended the consumer.
  kNeverSent,
  kUndeliverable,  // The broker cannot pass the message on.
  kUnwanted,       // The client has asked not to get such a message.
};

// Unlike kRequeue, kPutBack leaves out delivery limits and retry delays.
enum class Fate : std::uint8_t { kAcknowledge, kDeadLetter, kDrop, kRequeue, kPutBack };

struct SettleRule {
  SettleKind kind;
  Fate fate;
  bool is_answer;  // The client has chosen it for this delivery.
  bool marks_redelivered = false;
  ReturnKind attempt = ReturnKind::kUnprocessed;

  bool removes() const { return fate != Fate::kRequeue && fate != Fate::kPutBack; }
  bool may_dead_letter() const {
    return fate == Fate::kDeadLetter || attempt != ReturnKind::kUnprocessed;
  }
};

inline constexpr SettleRule kSettleRules[] = {
    {SettleKind::kAck, Fate::kAcknowledge, true},
    {SettleKind::kReject, Fate::kDeadLetter, true},
    {SettleKind::kRequeue, Fate::kRequeue, true, true, ReturnKind::kReturned},
    {SettleKind::kRequeueFailed, Fate::kRequeue, true, true, ReturnKind::kFailed},
    {SettleKind::kRequeueUnprocessed, Fate::kRequeue, true, true},
    {SettleKind::kRecover, Fate::kRequeue, false, true, ReturnKind::kReturned},
    {SettleKind::kChannelClosed, Fate::kRequeue, false, true, ReturnKind::kFailed},
    {SettleKind::kInterrupted, Fate::kPutBack, false, true},
    {SettleKind::kNeverSent, Fate::kPutBack, false},
    {SettleKind::kUndeliverable, Fate::kDeadLetter, false},
    {SettleKind::kUnwanted, Fate::kDrop, false},
};
static_assert(std::ranges::is_sorted(kSettleRules, {}, &SettleRule::kind));

inline const SettleRule& rule_of(SettleKind kind) {
  return kSettleRules[static_cast<std::size_t>(kind)];
}

}  // namespace leveret::queue
